/** The service `Lock`: clients queue in a wait list of keys, and the first holds the lock. */
import { header, message } from "../responses.ts";
import type { EtcdCall } from "../calls.ts";
import { hold, waitListOf, withoutCode } from "./concurrency.ts";
import { deleteRange } from "../kv.ts";
import { Message } from "../message.ts";
import type { GrantingAnswer } from "../streams/slow-response.ts";
import { giveUp } from "./entries.ts";

const noBytes = new Uint8Array(0);

/** Keeps the request open until the client holds the lock. */
export async function lock(call: EtcdCall, from: Message): Promise<GrantingAnswer> {
  const [name, requested] = [from.bytes("name"), from.int64("lease")];
  const { entry, revision, region } = await hold(call, waitListOf(name), requested, noBytes).catch(withoutCode);
  const answer = message({ header: header(call.context, region, revision), key: entry.key.toBase64() });
  return { answer, refused: async () => giveUp(call.context, entry) };
}

export async function unlock(call: EtcdCall, from: Message): Promise<object> {
  const key = from.bytes("key");
  const removed = await deleteRange(call, new Message({ key: key.toBase64() })).catch(withoutCode);
  return { header: "header" in removed ? removed.header : {} };
}
