/** The form that proposes a value for a decision, and explains the result. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { SynodError } from "../../../src/client/error.ts";
import type { DecisionJson } from "../../../src/client/json-types.ts";
import { decodeValue } from "../../../src/client/keys/encoding.ts";
import { Form, OuterSpaces } from "../../parts/controls.tsx";
import { Icon } from "../../parts/icon.tsx";
import { Code } from "../../parts/inline.tsx";
import { FailureNotice, useWriter } from "../../parts/outcomes.tsx";
import { previewOf } from "../../parts/value.tsx";
import { useRules } from "../../state/access.ts";
import { address, linkTo } from "../../state/address.ts";
import { useDraft } from "../../state/drafts.ts";
import { countText } from "../../state/format.ts";
import { path, utf8In } from "../../state/names.ts";
import { Majority, SilentRegions, useRegions } from "./majority.tsx";
import { RegionSwitches } from "./switches.tsx";

interface Result {
  readonly decision: DecisionJson;
  readonly proposed: string;
  /** From the sending of the request to its response, as this browser has measured it. */
  readonly tookMs: number;
}

export const ChosenValue = ({ of: { value, encoding } }: { readonly of: DecisionJson }): VNode => (
  <Code of={previewOf(decodeValue(value, encoding))} />
);

function adviceFor({ code, outcome }: SynodError, namespace: string): ComponentChildren {
  const again = outcome === "unknown" && "Propose the same value again to learn whether it has won.";
  const lacksRegions = code === "no-quorum" || code === "founding-incomplete";
  return lacksRegions ? [<SilentRegions namespace={namespace} />, again] : again;
}

/** @param first the texts with which the fields begin. */
export function Proposal(first: { readonly id: string; readonly value?: string }): VNode {
  const [typed, setTyped, dropSaved] = useDraft<{
    readonly id: string;
    readonly value: string;
    readonly over: string;
  }>();
  const [sentId, setSentId] = useState<string | null>(null);
  const blank = sentId === null ? { value: "", ...first } : { id: sentId, value: "" };
  const { id, value } = typed?.over === first.id ? typed : blank;
  const setId = (next: string): void => setTyped({ id: next, value, over: first.id });
  const setValue = (next: string): void => setTyped({ id, value: next, over: first.id });
  const [result, setResult] = useState<Result | null>(null);
  const { isSending, failure, submit } = useWriter();
  const output = useRef<HTMLDivElement>(null);
  // On a phone, the result is below the edge of the screen.
  useEffect(() => {
    if (result !== null || failure !== null) output.current?.scrollIntoView({ block: "nearest" });
  }, [result, failure]);
  const mayPropose = useRules("decisions", "write")?.length !== 0;
  const regions = useRegions();

  async function propose(): Promise<void> {
    setResult(null);
    const [sentAt, { namespace }] = [performance.now(), address.value];
    const sent = await submit({
      label: "Propose",
      subject: id,
      request: { method: "PUT", path: path`/decisions/${id}`, body: value },
      done: (json) => verdictOf({ decision: json as DecisionJson, proposed: value }).headline,
      adviceFor: (error) => adviceFor(error, namespace),
    });
    if (sent === null || "failure" in sent) return;
    setResult({
      decision: sent.response as DecisionJson,
      proposed: value,
      tookMs: Math.ceil(performance.now() - sentAt),
    });
    // A second click would send a new proposal, and report that it has lost against the first.
    setSentId(id);
    dropSaved();
  }

  if (!mayPropose) return <p class="form muted">Your API token lacks decisions:write, so you cannot propose.</p>;
  const text = { required: true, readOnly: isSending, autocapitalize: "off", spellcheck: false } as const;
  return (
    <Form class="form proposal" submit={() => void propose()}>
      <div class="inputs">
        <label>
          Id
          <input
            {...text}
            placeholder="orders/7"
            pattern="(?!\.\.?$).*"
            title="Any text except . and .."
            value={id}
            onInput={({ currentTarget }) => setId(currentTarget.value)}
          />
        </label>
        <label>
          Value
          <input {...text} value={value} onInput={({ currentTarget }) => setValue(currentTarget.value)} />
        </label>
        <button class="primary" aria-disabled={isSending}>
          Propose
        </button>
      </div>
      <OuterSpaces of={id} />
      <OuterSpaces of={value} />
      <RegionSwitches />
      {failure !== null && !isSending && <FailureNotice of={failure} />}
      <div class="fields" aria-live="polite" ref={output}>
        {result === null ? (
          <p class="muted">
            {isSending
              ? "Waiting for a majority…"
              : "One proposal wins for each id. Its value can never be changed or deleted."}
          </p>
        ) : (
          <>
            <Outcome {...result} />
            <Majority voters={result.decision.acceptors} regions={regions} />
          </>
        )}
      </div>
    </Form>
  );
}

const verdicts = {
  won: {
    tone: "good",
    headline: "Your proposal won",
    advice: "Propose another value for this id, and you get this one back.",
  },
  equal: {
    tone: "good",
    headline: "The chosen value equals yours",
    advice: "An earlier proposal has won with the same value. It may have been your own, if its response was lost.",
  },
  lost: {
    tone: "off",
    headline: "Another proposal won",
    advice:
      "Your proposal has changed nothing: the regions below confirm the winner. For a new decision, use another id.",
  },
} as const;

/** `yours` holds only for the request that has won. After a reload, the winner's proposal is another request. */
function verdictOf({ decision: { yours, value, encoding }, proposed }: Pick<Result, "decision" | "proposed">) {
  if (yours) return verdicts.won;
  return utf8In(decodeValue(value, encoding)) === proposed ? verdicts.equal : verdicts.lost;
}

function Outcome(result: Result): VNode {
  const { decision, tookMs } = result;
  const { id } = decision;
  const { tone, headline, advice } = verdictOf(result);
  return (
    <div class={`notice ${tone}`}>
      <Icon name={tone} />
      <div>
        <strong>{headline}</strong>
        <p>
          The value of <Code of={id} href={linkTo("decisions", id)} /> is <ChosenValue of={decision} />, for ever. The
          answer took {countText(tookMs)}&nbsp;ms.
        </p>
        <p>{advice}</p>
      </div>
    </div>
  );
}
