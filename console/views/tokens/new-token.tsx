/** The form for a new API token. */
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { isUnnamed, kinds, verbs, type Kind, type Verb } from "../../../src/tokens/rules.ts";
import { invalid, type SynodError } from "../../../src/client/error.ts";
import { Form, OuterSpaces } from "../../parts/controls.tsx";
import { Code } from "../../parts/inline.tsx";
import { FailureNotice, useWriter } from "../../parts/outcomes.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Problem } from "../../parts/problem.tsx";
import { View } from "../../parts/view.tsx";
import { address, go, linkTo } from "../../state/address.ts";
import { jsonBody } from "../../state/api.ts";
import { useDraft } from "../../state/drafts.ts";
import { inFormWords } from "./form-words.ts";

interface Draft {
  readonly ns: string;
  readonly on: Kind;
  readonly prefix: string;
  readonly may: readonly Verb[];
}

interface Typed {
  readonly name: string;
  readonly days: string;
  readonly drafts: readonly Draft[];
}

const dayMs = 86_400_000;

/** The manual and `synod token` end a prefix with `*`. */
const prefixIn = (text: string): string => text.replace(/\*$/, "");

/** The names whose creation has had an unknown outcome. */
const inDoubt = new Set<string>();

function adviceFor(name: string, { code, outcome }: SynodError): ComponentChildren {
  const exists = code === "token-exists";
  if (exists && !inDoubt.has(name)) return "Nothing was changed. Choose another name.";
  return (
    (exists || outcome === "unknown") && (
      <>
        If {exists ? "your earlier" : "this"} request has created it, its secret is lost. To get a new one, open{" "}
        <Code of={name} href={linkTo("tokens", name)} />, and click Rotate.
      </>
    )
  );
}

export function NewToken(): VNode {
  const first: Draft = { ns: address.value.namespace, on: "keys", prefix: "", may: ["read"] };
  const [typed = { name: "", days: "", drafts: [first] }, setTyped, dropSaved] = useDraft<Typed>();
  const { name, days, drafts } = typed;
  const setDrafts = (next: readonly Draft[]): void => setTyped({ ...typed, drafts: next });
  const [mistake, setMistake] = useState<SynodError | null>(null);
  const { isSending, failure, submit } = useWriter();

  async function create(): Promise<void> {
    const empty = drafts.findIndex(({ may }) => may.length === 0);
    setMistake(empty < 0 ? null : invalid(`rule ${empty + 1} allows nothing: tick at least one of its boxes`));
    if (empty >= 0) return;
    const rules = drafts.map(({ prefix: text, ...rule }) => {
      const prefix = prefixIn(text);
      return prefix === "" || isUnnamed(rule.on) ? rule : { ...rule, prefix };
    });
    const expiry = days !== "" && { expires: Date.now() + Number(days) * dayMs };
    const body = jsonBody({ name, rules, ...expiry });
    const sent = await submit({
      label: "Create",
      subject: name,
      request: { method: "POST", path: "/tokens", ...body, isUnkeyed: true },
      done: "The token is created",
      returnsSecret: true,
      wordingOf: ({ code, message }) =>
        code === "invalid-body" || code === "forbidden" ? { message: inFormWords(message, rules) } : undefined,
      adviceFor: (error) => adviceFor(name, error),
    });
    if (sent === null) return;
    if ("failure" in sent) {
      if (sent.failure.error.outcome === "unknown") inDoubt.add(name);
      return;
    }
    dropSaved();
    if (sent.isShown) go(linkTo("tokens", name));
  }

  return (
    <View
      title="New API token"
      above={[["API tokens", linkTo("tokens")]]}
      about="A token may do only what one of its rules allows"
      source={null}
    >
      <Panel title="Name and rules">
        <Form class="form" submit={() => void create()}>
          <div class="inputs">
            <label>
              Name
              <input
                required
                placeholder="orders-api"
                autocapitalize="off"
                value={name}
                onInput={({ currentTarget }) => setTyped({ ...typed, name: currentTarget.value })}
              />
            </label>
            <label>
              Expires after days
              <input
                type="number"
                min="1"
                placeholder="as your token"
                value={days}
                onInput={({ currentTarget }) => setTyped({ ...typed, days: currentTarget.value })}
              />
            </label>
          </div>
          {drafts.map((draft, at) => (
            <fieldset class="inputs">
              <legend>Rule {at + 1}</legend>
              <RuleFields draft={draft} change={(fields) => setDrafts(drafts.with(at, { ...draft, ...fields }))} />
              {drafts.length > 1 && (
                <button type="button" onClick={() => setDrafts(drafts.toSpliced(at, 1))}>
                  Remove
                </button>
              )}
            </fieldset>
          ))}
          {mistake !== null && <Problem error={mistake} isWrite />}
          {failure !== null && <FailureNotice of={failure} />}
          <div class="buttons">
            <button type="button" class="first" onClick={() => setDrafts([...drafts, first])}>
              Add a rule
            </button>
            <a class="button" href={linkTo("tokens")} onClick={() => setTyped(undefined)}>
              Cancel
            </a>
            <button class="primary" aria-disabled={isSending}>
              Create
            </button>
          </div>
        </Form>
      </Panel>
    </View>
  );
}

function RuleFields({
  draft,
  change,
}: {
  readonly draft: Draft;
  readonly change: (fields: Partial<Draft>) => void;
}): VNode {
  const { ns, on, prefix, may } = draft;
  const known: readonly Verb[] = verbs[on];
  const toggle = (verb: Verb): void => change({ may: known.filter((one) => may.includes(one) !== (one === verb)) });
  return (
    <>
      <label>
        Namespace
        <input
          required
          value={ns}
          autocapitalize="off"
          onInput={({ currentTarget }) => change({ ns: currentTarget.value })}
        />
      </label>
      <label>
        Resources
        <select value={on} onChange={({ currentTarget }) => change({ on: currentTarget.value as Kind, may: [] })}>
          {kinds.map((kind) => (
            <option>{kind}</option>
          ))}
        </select>
      </label>
      {!isUnnamed(on) && (
        <label>
          Prefix
          <input
            value={prefix}
            placeholder="all names"
            autocapitalize="off"
            onInput={({ currentTarget }) => change({ prefix: currentTarget.value })}
          />
        </label>
      )}
      <div class="verbs">
        {known.map((verb) => (
          <label class="check">
            <input type="checkbox" checked={may.includes(verb)} onChange={() => toggle(verb)} />
            {verb}
          </label>
        ))}
      </div>
      {!isUnnamed(on) && <OuterSpaces of={prefix} />}
    </>
  );
}
