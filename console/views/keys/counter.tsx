/** Adds to a key whose value is an integer. Unlike an edit, an add does not conflict with the key's other writers. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { TxnResponseJson } from "../../../src/client/json-types.ts";
import { keyFields } from "../../../src/client/keys/encoding.ts";
import { Action } from "../../parts/action.tsx";
import { jsonBody } from "../../state/api.ts";
import type { Name } from "../../state/names.ts";
import type { Stored } from "./entry.ts";

const isInteger = (text: string): boolean => /^\s*[+-]?\d+\s*$/.test(text) && Number.isSafeInteger(Number(text));

export const isCounter = (value: Uint8Array): boolean =>
  value.length <= 64 && isInteger(new TextDecoder().decode(value));

export function AddToCounter({ name, stored }: { readonly name: Name; readonly stored: Stored }): VNode {
  const [text, setText] = useState("1");
  const key = keyFields(name.bytes);
  // Without the condition, an add would create an expired counter again, and without its ttl.
  const isSameCounter = { ...key, created: { equal: stored.createRevision } };
  // oxlint-disable-next-line unicorn/no-thenable -- the name of a transaction's branch
  const body = jsonBody({ if: [isSameCounter], then: [{ add: { ...key, by: Number(text) } }] });
  return (
    <div class="lookup">
      <input
        type="number"
        aria-label="Amount to add to the counter"
        placeholder="Amount, such as -1"
        value={text}
        onKeyDown={({ key, repeat, currentTarget }) => {
          if (key === "Enter" && !repeat) currentTarget.parentElement?.querySelector("button")?.click();
        }}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
      />
      {isInteger(text) ? (
        <Action
          label="Add"
          subject={name.text}
          request={{ method: "POST", path: "/txn", ...body }}
          refusalIn={(json) =>
            (json as TxnResponseJson).succeeded ? null : "this counter was deleted, or has expired"
          }
          done={`${text} is added`}
        />
      ) : (
        <button disabled>Add</button>
      )}
    </div>
  );
}
