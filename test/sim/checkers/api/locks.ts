/**
 * K1, K2 for whole requests: a reported holder or leader was correct at some revision during the request. A guarded
 * write was applied while its token held the lock. A failed request leaves no queue entry that blocks other clients.
 */
import { bytesOfBase64, textOf } from "../../../../src/support/bytes.ts";
import type { Entry } from "../../../../src/store/shared/entry.ts";
import type { ByteString } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { claimOf, json, listOf, numberOf } from "../../actors/api/answers.ts";
import type { ApiCall, Held } from "../../actors/api/driver.ts";
import type { Keys } from "../../replay/plain-keys.ts";
import { presentOf } from "./log.ts";
import type { CheckerOf } from "../checker.ts";
import { violated } from "../../violated.ts";
import { replayOf } from "../replay.ts";

export const apiLocks: CheckerOf = ({ cluster, chosen, api }) => ({
  end() {
    const { model } = replayOf(chosen);
    // X6 makes an exception for a clock that jumps.
    const mayClockJump = !["true", "skewed"].includes(cluster.swarm.clocks);
    /** X6: a retry after `Retry-After` fails with a full queue only if the queue is still full. */
    const judgeFullness = ({ call, queue }: Held): void => {
      if (json(call.body)["code"] !== "queue-full") return;
      cluster.world.count("api-queue-full");
      const present = presentOf(chosen, mayClockJump ? call : { ...call, calledAt: call.askedAsAdvisedAt });
      const places = present.map((at) => placesIn(queue, model.past[at] ?? new Map()).length);
      if (Math.max(...places) < limits.store.waitListEntries)
        violated(
          "X6",
          `${call.client}'s ${call.sent.path} got the reply that the queue is full: ${Math.max(...places)} waited`,
        );
    };
    for (const held of api.held) judgePlace(held, model.keys);
    for (const held of api.held) judgeFullness(held);
    for (const held of api.held) {
      const { call, how, queue } = held;
      const told = holderTold(held);
      if (told === undefined) continue;
      const what = `${call.client}'s ${call.sent.method} ${call.sent.path}`;
      if (how === "guarded" && held.by === null) violated("K1", `${what} was applied although a lock cannot guard it`);
      const revisions = revisionsOf(held, presentOf(chosen, call));
      cluster.world.count(`api-held-${how}`);
      if (!revisions.some((at) => holderAt(held, model.past[at] ?? new Map()) === told))
        violated("K1", `${what}: ${told} was reported to hold ${queue} at ${revisions.join()}, and did not`);
    }
  },
});

/** Entries may remain if the gateway crashed, or if the client did not receive the successful response. */
function judgePlace({ call, how, queue, by }: Held, keys: Keys): void {
  if (how !== "etcd" || call.status === null || claimOf(call).type === "done" || call.lostItsGateway()) return;
  const left = [...keys.values()].find(({ key, lease }) => key.startsWith(queue) && lease === by);
  if (left !== undefined)
    violated(
      "K2",
      `${call.client} was not given ${queue}: ${JSON.stringify(call.body)}; its place ${left.key} is still there`,
    );
}

/** Null: no holder. Undefined: the response does not include the holder. */
function holderTold({ call, how, by }: Held): string | null | undefined {
  const { holder, token, key, leader, kv } = json(call.body);
  if (how === "shown") return shownHolder(call, { holder, token, kv });
  if (claimOf(call).type !== "done") return undefined;
  switch (how) {
    case "taken":
      return String(token);
    case "guarded":
      return String(by);
    case "etcd":
      return plain(key ?? json(leader)["key"]);
    case "consul":
      return `session/${by}`;
  }
}

function shownHolder(
  call: ApiCall,
  { holder, token, kv }: Readonly<Record<string, unknown>>,
): string | null | undefined {
  const { status, sent, body } = call;
  if (sent.path.startsWith("/v3/")) {
    if (JSON.stringify(body).includes("no leader")) return null;
    return status === 200 ? plain(json(kv)["key"]) : undefined;
  }
  if (status === 404 || (status === 200 && holder === null)) return null;
  return status === 200 ? String(token ?? json(holder)["token"]) : undefined;
}

/** The holder must be correct at one of these revisions. */
function revisionsOf({ call, how }: Held, present: readonly number[]): readonly number[] {
  const { sent, body, headers } = call;
  const { revision, header } = json(body);
  const named = numberOf(revision) ?? numberOf(json(header)["revision"]) ?? numberOf(headers.get("synod-revision"));
  if (how === "consul") {
    const index = numberOf(json(json(listOf(json(body)["Results"]).at(-1))["KV"])["ModifyIndex"]);
    return index === null ? present : [index];
  }
  if (named === null) return present;
  // A guarded write is judged by the state that it found.
  if (how === "guarded") return [named - 1];
  // A campaign returns the revision that created its entry.
  return sent.path === "/v3/election/campaign" ? present.filter((at) => at >= named) : [named];
}

const placesIn = (queue: string, keys: Keys): readonly Entry[] =>
  [...keys.values()].filter(({ key }) => key.startsWith(queue));

/** A token, or a key where the API names those. */
function holderAt({ how, queue }: Held, keys: Keys): string | null {
  if (how === "consul") return keys.get(`ch${queue}` as ByteString)?.lease ?? null;
  const [first] = placesIn(queue, keys).toSorted((a, b) => a.createRevision - b.createRevision);
  if (first === undefined) return null;
  return queue.startsWith("k") ? first.key.slice(1) : String(first.createRevision);
}

const plain = (text: unknown): string => textOf(bytesOfBase64(String(text)) ?? new Uint8Array(0)) ?? "";
