/** What the API token of this page may do. The server enforces it: the console only explains it in advance. */
import { useEffect } from "preact/hooks";
import type { CurrentTokenJson } from "../../src/client/json-types.ts";
import { coversNamespace, isPattern, type Kind, type Rule } from "../../src/tokens/rules.ts";
import { address, linkTo } from "./address.ts";
import { failureOf, jsonBody, send, type Request } from "./api.ts";
import { localState } from "./local-state.ts";
import { path } from "./names.ts";
import { session } from "./settings.ts";
import { Shared, useShared } from "./shared.ts";

interface Own {
  /** Null: the page uses no token, or does not know it yet. */
  readonly id: string | null;
  readonly name: string | null;
  /** Null: the token may do everything, or its rules are not known yet. */
  readonly rules: readonly Rule[] | null;
}

const own = new Shared<Own>({ id: null, name: null, rules: null });

export const useTokenName = (): string | null => useShared(own).name;

export const useTokenId = (): string | null => useShared(own).id;

/** Why the token may not use some buttons of the current view, and all buttons about which the server was asked. */
const refusals = new Shared<{ readonly of: ReadonlyMap<string, string> }>({ of: new Map() });
let asked = new Set<string>();

function forgetRefusals(): void {
  asked = new Set();
  refusals.update({ of: new Map() });
}

/** Loads the rules at the start and after each sign-in. A page without a token may get one from a proxy. */
export function followAccess(): void {
  let loadedFor: string | null | undefined;
  const load = (): void => {
    const { token, refusal } = session.value;
    if (token === loadedFor || refusal !== null) return;
    loadedFor = token;
    own.update({ id: null, name: null, rules: null });
    forgetRefusals();
    // After a failure the view reports its own error, and the next view tries again.
    loadRules(token).catch((error: unknown) => {
      loadedFor = undefined;
      // A form may read nothing, so only this request shows that the user must sign in.
      if (session.value.token === token) failureOf(error);
    });
  };
  session.listen(load);
  address.listen(forgetRefusals);
  address.listen(load);
  load();
}

async function loadRules(token: string | null): Promise<void> {
  const self = await send<CurrentTokenJson>({ method: "GET", path: "/tokens/self" });
  if (session.value.token !== token) return;
  if (token !== null || !self.open) own.update({ id: self.id, name: self.name });
  if (self.root) return;
  const rules = self.rules as readonly Rule[];
  own.update({ rules });
  // A link to another namespace stays where it leads, and shows "Not allowed" there.
  if (address.value.namespace !== "default" || rules.some(({ ns }) => coversNamespace(ns, "default"))) return;
  const listed = async () => send<{ namespaces: readonly { name: string }[] }>({ method: "GET", path: "/namespaces" });
  const ns = rules.find((rule) => !isPattern(rule.ns))?.ns ?? (await listed()).namespaces[0]?.name;
  const { view, name, query } = address.value;
  if (ns !== undefined) location.replace(linkTo(view, name, { ...query, ns }));
}

/** The rules that allow a verb in the current namespace. Null: the token has no limits. */
export function useRules(on: Kind, verb: Rule["may"][number]): readonly Rule[] | null {
  // API tokens belong to no namespace.
  const isHere = ({ ns }: Rule): boolean => on === "tokens" || coversNamespace(ns, address.value.namespace);
  return useShared(own).rules?.filter((rule) => rule.on === on && rule.may.includes(verb) && isHere(rule)) ?? null;
}

interface Explained {
  readonly needs: readonly {
    readonly allowed: boolean;
    readonly need: { readonly on: string; readonly may: string };
  }[];
}

async function explain(button: string, { method, path: sent, headers, body }: Request): Promise<void> {
  const forView = asked.add(button);
  const request = { method, path: path`/ns/${address.value.namespace}` + sent, headers };
  const { needs } = await send<Explained>({
    method: "POST",
    path: "/tokens/self/explain",
    ...jsonBody({ ...request, body: typeof body === "string" ? body : undefined }),
  });
  const need = needs.find(({ allowed }) => !allowed)?.need;
  if (need === undefined || asked !== forView) return;
  refusals.update({ of: new Map(refusals.value.of).set(button, `Your API token lacks ${need.on}:${need.may} here`) });
}

/** Why a button's request would fail, or null. */
export function useRefusal(label: string, request: Request): string | null {
  const [{ rules }, { of }, { isLocal }] = [useShared(own), useShared(refusals), useShared(localState)];
  // The rows of a detail view all need the same permission, so one question serves them. Those of a list may differ.
  const isByRow = address.value.name === null && rules?.some((rule) => (rule.name ?? rule.prefix) !== undefined);
  const button = `${label}\n${isByRow === true ? request.path : ""}`;
  useEffect(() => {
    if (rules !== null && !asked.has(button)) explain(button, request).catch(() => undefined);
  }, [rules, of, button]);
  return of.get(button) ?? (isLocal ? "Changes need a majority of the regions" : null);
}

/** The labels of the current view's buttons that the token may not use, by the reason. */
export function useRefusals(): readonly (readonly [reason: string, labels: ReadonlySet<string>])[] {
  const byReason = Map.groupBy(useShared(refusals).of, ([, reason]) => reason);
  return [...byReason].map(([reason, all]) => [reason, new Set(all.map(([button]) => button.replace(/\n.*/, "")))]);
}
