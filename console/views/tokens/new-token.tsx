/** The form for a new API token, and the dialog that shows a secret once. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { isUnnamed, kinds, verbs, type Kind, type Verb } from "../../../src/tokens/rules.ts";
import { invalid, type SynodError } from "../../../src/client/error.ts";
import type { TokenJson } from "../../../src/client/json-types.ts";
import { Copy, Dialog, Form, OuterSpaces } from "../../parts/controls.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Problem } from "../../parts/problem.tsx";
import { Block } from "../../parts/value.tsx";
import { View } from "../../parts/view.tsx";
import { address, go, linkTo } from "../../state/address.ts";
import { failureOf, jsonBody, write } from "../../state/api.ts";
import { useDraft } from "../../state/drafts.ts";

/** The response to creating or rotating a token. */
export type WithSecret = TokenJson & { readonly secret: string };

export const SecretDialog = ({ secret, close }: { readonly secret: string; readonly close: () => void }): VNode => (
  <Dialog title="The secret" close={close}>
    <p>Copy it now. Synod stores only its hash, and cannot show it again.</p>
    <Block text={secret} />
    <div class="buttons">
      <Copy label="Copy" text={() => secret} />
      <button class="primary" onClick={close}>
        Done
      </button>
    </div>
  </Dialog>
);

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

export function NewToken(): VNode {
  const first: Draft = { ns: address.value.namespace, on: "keys", prefix: "", may: ["read"] };
  const [typed = { name: "", days: "", drafts: [first] }, setTyped] = useDraft<Typed>();
  const { name, days, drafts } = typed;
  const setDrafts = (next: readonly Draft[]): void => setTyped({ ...typed, drafts: next });
  const [error, setError] = useState<SynodError | null>(null);
  const [created, setCreated] = useState<WithSecret | null>(null);
  const [isSending, setSending] = useState(false);

  async function create(): Promise<void> {
    if (isSending) return;
    const empty = drafts.findIndex(({ may }) => may.length === 0);
    if (empty >= 0) return setError(invalid(`rule ${empty + 1} allows nothing: tick at least one of its boxes`));
    setSending(true);
    const rules = drafts.map(({ prefix: text, ...rule }) => {
      const prefix = prefixIn(text);
      return prefix === "" || isUnnamed(rule.on) ? rule : { ...rule, prefix };
    });
    const expiry = days !== "" && { expires: Date.now() + Number(days) * dayMs };
    const body = jsonBody({ name, rules, ...expiry });
    await write<WithSecret>({ method: "POST", path: "/tokens", ...body, isUnkeyed: true }).then(
      (token) => {
        setCreated(token);
        setTyped(undefined);
      },
      (thrown: unknown) => setError(failureOf(thrown)),
    );
    setSending(false);
  }

  return (
    <View
      title="New API token"
      above={[["API tokens", linkTo("tokens")]]}
      about="A token may do only what one of its rules allows"
      source={null}
    >
      {created !== null && <SecretDialog secret={created.secret} close={() => go(linkTo("tokens", created.name))} />}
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
          {error !== null && created === null && <Problem error={error} isWrite />}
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
