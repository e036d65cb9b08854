/** When slow calls make a gateway send single writes straight to the leader. */
import { expect, it } from "vitest";
import type { ClientRequest } from "../../../../../src/replica/messages.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { encodeClientBody, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import { anyRead } from "../../../../../workers/replica-client/renewing.ts";
import { callReplica } from "../../../../../workers/replica-client/stages/call.ts";
import { leaderFor } from "../../../../../workers/replica-client/stages/replica-order.ts";
import { contextWith } from "../../../../support/gateway/context.ts";
import { write } from "../../../replica/harness.ts";
import { leadersOf } from "../../../../../workers/replica-client/memory/leaders.ts";

const slow = limits.log.slowMs;
const reply = encodeClientReply({
  type: "result",
  result: { type: "entry", entry: null },
  revision: revision(1),
  ageMs: 0,
});

interface Calls {
  readonly region?: string;
  readonly request?: ClientRequest;
  /** The time between the last call and the next write. */
  readonly pauseMs?: number;
}

/** Where a write goes after calls of these durations, while "enam" leads. Null is the nearest replica. */
async function leaderAfter(
  durationsMs: readonly number[],
  { region = "wnam", request = write, pauseMs = 0 }: Calls = {},
): Promise<string | null> {
  let now = 0;
  const context = { ...contextWith(async () => reply), now: () => now };

  for (const tookMs of durationsMs) {
    leadersOf(context).record(context.namespace, "enam", now);
    const call = callReplica(context, region, [{ request, body: encodeClientBody(request), waits: [] }], 5_000);
    now += tookMs;
    await call;
  }

  now += pauseMs;
  leadersOf(context).record(context.namespace, "enam", now);
  return leaderFor(context, write);
}

it("they do for a while after three slow writes in a row at a replica that forwards", async () => {
  expect(await leaderAfter([slow, slow, slow], { pauseMs: limits.gateway.slowReplicaMs - 1 })).toBe("enam");
  expect(await leaderAfter([slow, slow, slow], { pauseMs: limits.gateway.slowReplicaMs })).toBeNull();
  expect(await leaderAfter([slow, slow, slow - 1, slow, slow])).toBeNull();
});

it("slow reads and slow writes at the leader do not count", async () => {
  expect(await leaderAfter([slow, slow, slow], { request: anyRead })).toBeNull();
  expect(await leaderAfter([slow, slow, slow], { region: "enam" })).toBeNull();
});
