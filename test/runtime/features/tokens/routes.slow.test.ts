/**
 * Every declared route of every API, with no API token, a wrong one, too few permissions and exactly enough. What a
 * request needs comes from its explanation and its refusals, and must agree with its declaration.
 */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import type { NeedJson } from "../../../../src/tokens/needs.ts";
import { isUnnamed, kinds, verbs, type Kind, type Rule, type Verb } from "../../../../src/tokens/rules.ts";
import type { Bindings } from "../../../../workers/bindings.ts";
import { explainer } from "../../../../workers/gateway/explain.ts";
import gateway from "../../../../workers/gateway.ts";
import type { Need } from "../../../../workers/http/routing/permissions.ts";
import { subjects } from "../../../../workers/gateway/routes.ts";
import { freshNamespace } from "../../api.ts";
import { contextWith } from "../../contexts.ts";
import { createToken } from "../../tokens.ts";
import { cases, ownSession, type Case, type Sample } from "./cases.ts";

const rootSecret = "the-root-token-of-this-test";
const closed: Bindings = { ...env, SYNOD_OPEN: "false", SYNOD_TOKEN: rootSecret, SYNOD_AUDIT: "false" };
const explain = explainer(() => Object.values(subjects).flat());

const requestOf = (namespace: string, { method, url, headers = {}, body }: Sample, secret?: string): Request =>
  new Request(`https://synod.test/ns/${namespace}${url}`, {
    method,
    headers: { ...headers, ...(secret === undefined ? {} : { authorization: `Bearer ${secret}` }) },
    ...(body === undefined ? {} : { body }),
  });

/** `isDenied` includes a refusal inside of a response: that of a batch, or DNS's REFUSED. */
async function send(namespace: string, sample: Sample, secret?: string) {
  const hangUp = new AbortController();
  const request = new Request(requestOf(namespace, sample, secret), { signal: hangUp.signal });
  const response = await gateway.fetch(request, closed, createExecutionContext());
  const { status, webSocket, headers } = response;
  const isStream = status === 200 && /\/(watch|observe|events)\b/.test(sample.url);
  webSocket?.accept();
  webSocket?.close();
  const bytes = isStream || webSocket !== null ? new Uint8Array(0) : await response.bytes();
  if (isStream) await response.body?.cancel();
  hangUp.abort();
  const text = new TextDecoder().decode(bytes);
  const isRefusedDns =
    headers.get("content-type") === "application/dns-message"
      ? (bytes[3] ?? 0) % 16 === 5
      : text.includes('"Status":5');
  const missing = /"missing":(\{"ns":.*?\})/.exec(sample.url === "/openapi.json" ? "" : text)?.[1];
  const isDenied = status === 403 || missing !== undefined || isRefusedDns;
  return { status, text, isDenied, missing: missing === undefined ? null : (JSON.parse(missing) as NeedJson) };
}

const actionOf = ({ on, may }: NeedJson): string => `${on}:${may}`;
const actionsIn = ({ rights, also = {} }: Need): readonly string[] => [
  ...rights,
  ...Object.values(also).flatMap(actionsIn),
];

/** Gives a token a rule for the namespace, and no permission that a request of this test needs. */
const unrelated = (ns: string): Rule => ({ ns, on: "events", name: "unrelated", may: ["read"] });

const ruleOf = ({ ns, on, may, name, prefix, anyName }: NeedJson): Rule => ({
  ...{ ns, on: on as Kind, may: [may as Verb] },
  // A request by the id of an instance needs the stored service, which a refusal must not name.
  ...(anyName === true && !isUnnamed(on as Kind) ? { name: on === "services" ? "web" : "unrelated" } : {}),
  ...(name === undefined ? {} : { name }),
  ...(prefix === undefined ? {} : { prefix }),
});

const lacking = new Map<string, Promise<string>>();

/** A token with every permission in all namespaces, except that it has this one only on another name. */
async function secretWithout(need: NeedJson): Promise<string> {
  const isGone = (on: Kind, verb: Verb): boolean =>
    on === need.on && (verb === need.may || (on === "decisions" && need.may === "read"));
  const rules = kinds.map((on): Rule => ({ ns: "*", on, may: verbs[on].filter((verb) => !isGone(on, verb)) }));
  const isNamed = need.anyName !== true && !isUnnamed(need.on as Kind);
  const elsewhere = isNamed ? [ruleOf({ ns: "*", on: need.on, may: need.may, name: "unrelated" })] : [];
  const key = `${actionOf(need)} ${isNamed}`;
  const create = async () => (await createToken([...rules.filter(({ may }) => may.length > 0), ...elsewhere])).secret;
  if (!lacking.has(key)) lacking.set(key, create());
  return (await lacking.get(key)) ?? "";
}

const isOnTokens = (permission: Case["permission"]): boolean =>
  typeof permission === "object" && permission.scope === "tokens";

/** The verb is needed in the namespaces of the other token, and a change also needs that token's own rules. */
function needsOnTokens({ before, body, url }: Case, action: string, namespace: string): readonly NeedJson[] {
  const may = action === "tokens:write" ? "write" : "read";
  // The token that revokes itself has its other rule in the test's namespace.
  if (url === "/tokens/self") return [{ ns: namespace, on: "tokens", may }];
  const rules = [...before, { body }].flatMap(
    (one) => (JSON.parse(one.body ?? "{}") as { rules?: Rule[] }).rules ?? [],
  );
  const passedOn = may === "read" ? [] : rules.flatMap((rule) => rule.may.map((verb) => ({ ...rule, may: verb })));
  return [{ ns: rules[0]?.ns ?? "shop", on: "tokens", may }, ...passedOn];
}

const shared = freshNamespace().slice("/ns/".length);

/** An initialized namespace in which the case can succeed. Leases are granted by the token that will use them. */
async function prepared({
  api,
  before,
  permission,
  url,
}: Case): Promise<{ readonly namespace: string; readonly owner: string | null }> {
  const isOwn = typeof permission === "object" && permission.scope === "own";
  const namespace = api === "native" ? freshNamespace().slice("/ns/".length) : shared;
  const owner = isOwn
    ? (await createToken([{ ns: namespace, on: "keys", name: "unrelated", may: ["write"] }])).secret
    : null;
  // The names of tokens are the same in all namespaces.
  if (isOnTokens(permission)) await send(namespace, { method: "DELETE", url: "/tokens/orders-api" }, rootSecret);
  // Its instances are checked one by one, after the namespace.
  if (url === "/services") await send(namespace, { method: "PUT", url: "/kv/first", body: "1" }, rootSecret);
  for (const sample of before) expect((await send(namespace, sample, owner ?? rootSecret)).status).toBeLessThan(300);
  return { namespace, owner };
}

async function withOwnSession(namespace: string, one: Case, owner: string | null): Promise<Case> {
  if (owner === null || !one.url.includes(ownSession)) return one;
  const { text } = await send(namespace, { method: "PUT", url: "/v1/session/create", body: '{"TTL":"1h"}' }, owner);
  return { ...one, url: one.url.replace(ownSession, (JSON.parse(text) as { readonly ID: string }).ID) };
}

async function explanationOf(namespace: string, one: Case) {
  const holder = { root: false, number: 1, rules: [] };
  const {
    needs,
    invalid,
    dependsOnStoredData = [],
  } = await explain(
    requestOf(namespace, one),
    holder,
    contextWith((real) => real),
    env,
  );
  // Some calls that every token may make are always refused as unsupported.
  if (typeof one.permission === "object") expect(invalid, "the request of this case must be valid").toBeNull();
  return { explained: needs.map(({ need }) => need).filter(({ on }) => on !== "leases"), dependsOnStoredData };
}

/** Some needs depend on stored data. A refusal names them one by one. */
async function succeedWithLeast(
  namespace: string,
  one: Case,
  needs: readonly NeedJson[],
): Promise<readonly NeedJson[]> {
  const { secret } = await createToken([unrelated(namespace), ...needs.map(ruleOf)]);
  const { status, text, isDenied, missing } = await send(namespace, one, secret);
  const isNew =
    missing !== null && Object.hasOwn(verbs, missing.on) && !JSON.stringify(needs).includes(JSON.stringify(missing));
  if (isNew) return succeedWithLeast(namespace, one, [...needs, missing]);
  expect({ isDenied, status }, text).toEqual({ isDenied: false, status: one.status ?? status });
  expect(status, text).not.toBe(401);
  return needs;
}

describe.each(cases)("$title", (given) => {
  const { permission, api } = given;

  it("[Z1] refuses no token and a wrong one, unless it is declared open", async () => {
    const wrong = `synod_${"a".repeat(12)}_${"b".repeat(38)}`;
    for (const secret of [undefined, "wrong", wrong]) {
      const { status, text } = await send(shared, given, secret);
      // A login refuses its own credentials, and does not ask for a token.
      if (permission === "no-token") expect(text).not.toContain("Authorization");
      else expect(status, text).toBe(api === "consul" ? 403 : 401);
    }
  });

  // Only a token from a login can log out.
  if (permission === "no-token" || given.url === "/v1/acl/logout") return;

  it("[Z1] needs what it declares, and no more", async () => {
    const { namespace, owner } = await prepared(given);
    const one = await withOwnSession(namespace, given, owner);
    const { explained, dependsOnStoredData } = await explanationOf(namespace, one);
    const declared = typeof permission === "string" ? [] : actionsIn(permission);
    const refuses = async (need: NeedJson): Promise<void> => {
      expect(declared, "the declared permissions").toContain(actionOf(need));
      const { isDenied, missing, text } = await send(namespace, one, await secretWithout(need));
      expect(isDenied, `without ${JSON.stringify(need)}: ${text}`).toBe(true);
      if (missing !== null) expect(actionOf(missing)).toBe(actionOf(need));
    };
    for (const need of explained) await refuses(need);
    if (isOnTokens(permission)) {
      expect(explained.map(actionOf)).toEqual(declared);
      await succeedWithLeast(namespace, one, needsOnTokens(one, declared[0] ?? "", namespace));
      return;
    }
    if (owner !== null) {
      // A stranger gets a refusal, or the response for a lease that does not exist.
      if (given.url.includes(ownSession) || given.before.length > 0) {
        const stranger = await send(namespace, one, await secretWithout({ ns: namespace, on: "events", may: "read" }));
        expect([403, 404].includes(stranger.status) || /^\[\]|"leases":\[\]/.test(stranger.text), stranger.text).toBe(
          true,
        );
      }
      const { status, text, isDenied } = await send(namespace, one, owner);
      return expect({ isDenied, status }, text).toEqual({ isDenied: false, status: one.status ?? status });
    }
    const needs = await succeedWithLeast(namespace, one, explained);
    expect(declared).toEqual(expect.arrayContaining(needs.map(actionOf)));
    const foundLater = needs.slice(explained.length).map(actionOf);
    expect(dependsOnStoredData.map(actionOf), "what the explanation leaves open").toEqual(
      expect.arrayContaining(foundLater),
    );
    // A list is filtered, and a socket checks its messages. Their own tests show that.
    const mayNeedNothing = typeof permission === "string" || permission.scope === "visible" || one.status === 101;
    if (!mayNeedNothing) expect(needs, "the route checks no permission").not.toEqual([]);
  });
});
