/** One key with its value and history, and the form for a new key. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Button } from "../../parts/access.tsx";
import { Action } from "../../parts/action.tsx";
import { Copy, OuterSpaces } from "../../parts/controls.tsx";
import { Code, Time } from "../../parts/inline.tsx";
import { Empty, Facts, Loaded, Panel } from "../../parts/panel.tsx";
import { Value } from "../../parts/value.tsx";
import { View } from "../../parts/view.tsx";
import { useRefusal } from "../../state/access.ts";
import { go, linkTo } from "../../state/address.ts";
import { useDraft } from "../../state/drafts.ts";
import { focusTitle } from "../../state/focus.ts";
import { bytesText } from "../../state/format.ts";
import { nameInAddress, nameOf, type Name } from "../../state/names.ts";
import { useResource } from "../../state/resource.ts";
import { AddToCounter, isCounter } from "./counter.tsx";
import { Editor, type Edit } from "./editor.tsx";
import { deleteRequest, putRequest, readKey, type Stored } from "./entry.ts";
import { History } from "./history.tsx";
import { foldersAbove } from "./keys.tsx";

export function Key({ name }: { readonly name: Name }): VNode {
  // A save drops the old version. An edit or a deletion of that version would conflict with the user's own save.
  const [saves, setSaves] = useState(0);
  const key = useResource<Stored | null>(`${name.encoded} ${saves}`, async (signal, known) =>
    readKey(name, signal, known),
  );
  const { data: stored } = key;
  const [unsaved] = useDraft<Edit>();
  const [editing, setEditing] = useState<{ readonly over: Stored | null } | null>(unsaved ?? null);
  const refusal = useRefusal("Edit", putRequest(name, new Uint8Array(), null));
  const endEditing = (): void => {
    setEditing(null);
    focusTitle();
  };
  const saved = (): void => {
    setSaves(saves + 1);
    endEditing();
  };
  const tools = (
    <>
      <Copy label="Copy key" text={() => name.text} />
      {stored && editing === null && (
        <Action
          label="Delete"
          subject={name.text}
          kind="danger"
          request={deleteRequest(name, stored)}
          question={
            <>
              Delete <Code of={name} /> with its value of {bytesText(stored.bytes.length)}?
            </>
          }
          done="The key is deleted"
        />
      )}
      {stored !== undefined && editing === null && (
        <Button class="primary" refusal={refusal} onClick={() => setEditing({ over: stored })}>
          {stored === null ? "Create" : "Edit"}
        </Button>
      )}
    </>
  );
  return (
    <View title={name} above={foldersAbove(name)} source={key} tools={tools}>
      <Panel
        title="Value"
        tools={stored && editing === null && isCounter(stored.bytes) && <AddToCounter name={name} stored={stored} />}
      >
        <Loaded from={key}>
          {(entry) =>
            entry === null ? (
              editing === null && <Empty>This key does not exist.</Empty>
            ) : (
              <>
                <Facts
                  of={{
                    Version: entry.version,
                    "Create revision": entry.createRevision,
                    "Mod revision": entry.modRevision,
                    Lease:
                      entry.lease === undefined ? (
                        "none"
                      ) : (
                        <Code of={entry.lease} href={linkTo("leases", entry.lease)} />
                      ),
                    ...(entry.expires !== undefined && { Expires: <Time at={entry.expires} /> }),
                  }}
                />
                {editing === null && <Value bytes={entry.bytes} name={name.text} />}
              </>
            )
          }
        </Loaded>
        {editing !== null && <Editor name={name} over={editing.over} saved={saved} cancel={endEditing} />}
      </Panel>
      {stored !== undefined && <History name={name} stored={stored} />}
    </View>
  );
}

/** @param name a prefix with which the key's field is filled at first. */
export function NewKey({ name: prefix }: { readonly name: Name }): VNode {
  const [unsaved] = useDraft<Edit>();
  const [text, setText] = useState((unsaved?.name ?? prefix).text);
  const name = prefix.isText ? nameOf(text) : nameInAddress(text);
  return (
    <View title="New key" above={[["Keys", linkTo("keys")]]} source={null}>
      <Panel title="Key and value">
        <Editor
          name={name}
          over={null}
          saved={() => go(linkTo("keys", name))}
          cancel={() => go(linkTo("keys", null, { prefix }))}
        >
          <label>
            {prefix.isText ? "Key" : "Key, percent-encoded"}
            <input
              class="code"
              required
              value={text}
              autocapitalize="off"
              spellcheck={false}
              onInput={({ currentTarget }) => setText(currentTarget.value)}
            />
          </label>
          <OuterSpaces of={text} />
        </Editor>
      </Panel>
    </View>
  );
}
