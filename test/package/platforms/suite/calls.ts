/** Requests, values and errors. */
import { json, op, Synod, SynodError } from "synod";
import { SynodError as CopiedError } from "synod-copy";
import { Pipeline } from "synod/pipeline";
import { codeOf, failureOf, same, until, type Cases } from "./fixture.ts";

const all = Uint8Array.from({ length: 256 }, (_, byte) => byte);

export const calls: Cases = {
  async "text comes back unchanged"({ client }) {
    for (const text of ["106242075399214372653", "\ufeffä\u2028😀\r\n\n", ""]) {
      await client.put("a", text);
      same((await client.get("a"))?.text(), text);
    }
  },

  async "all bytes survive as key and value"({ client }) {
    const { revision } = await client.put(all, all);
    await client.batch([op.put(all, all)]);
    await client.transact((transaction) => transaction.put(all, all));
    const read = [await client.get(all), await client.transact(async (transaction) => transaction.get(all))];
    for await (const change of client.watch({ key: all }, { after: revision - 1 })) {
      if (change.type === "put" && read.push(change.entry) === 5) break;
    }
    for (const entry of read) same([entry?.keyBytes, entry?.bytes], [all, all]);
  },

  async "a pipeline keeps all bytes"({ other, direct, namespace }) {
    await other.put("first", "");
    const pipeline = new Pipeline({ url: direct, namespace });
    const read = await pipeline
      .put(all, all)
      .then(async () => pipeline.get(all))
      .finally(() => pipeline.close());
    same([read.key, read.value, (await other.get(all))?.bytes], [all, all, all]);
  },

  async "a failed condition names the revision, in an error that both copies know"({ client }) {
    const { revision } = await client.put("a", "1");
    const error = await failureOf(client.put("a", "2", { if: "absent" }));
    same([error["code"], error["revision"]], ["precondition-failed", revision]);
    same(
      [SynodError.is(error), CopiedError.is(error), error instanceof CopiedError, CopiedError.is({ ...error })],
      [true, true, true, false],
    );
    same([await client.put("a", "2", { if: "absent", orElse: "null" }), await client.get("b")], [null, null]);
  },

  async "a conditional write whose answers are lost succeeds once"({ client, control }) {
    const { revision } = await client.put("a", "1");
    await control.fail("lose", 3);
    same([(await client.put("a", "2", { if: { revision } })).version, (await client.get("a"))?.version], [2, 2]);
  },

  async "concurrent transactions lose no change"({ client }) {
    const add = async (): Promise<void> =>
      client.transact(async (transaction) =>
        transaction.put("n", json(((await transaction.get("n"))?.json<number>() ?? 0) + 1)),
      );
    await Promise.all([add(), add(), add()]);
    same((await client.get("n"))?.json(), 3);
  },

  async "a decision is final, and the time lies in its interval"({ client }) {
    same([(await client.decide("a", "1")).yours, (await client.decide("a", "2")).value], [true, "1"]);
    const before = Date.now();
    const { earliest, latest } = await client.now();
    same([earliest <= Date.now(), before <= latest], [true, true]);
  },

  async "a call ends by its signal, its deadline, or close"({ client, control, url }) {
    await control.fail("hang");
    const gone = new AbortController();
    const [aborted, closed] = [failureOf(client.get("a", { signal: gone.signal })), codeOf(client.get("a"))];
    await until(async () => (await control.statuses("/batch")).length === 2);
    gone.abort(new Error("enough"));
    client.close();
    same([(await aborted) === gone.signal.reason, await closed], [true, "closed"]);
    same(await codeOf(new Synod(url, { timeout: 0.2 }).get("a")), "deadline");
    await control.ended("/batch");
  },

  async "1,000 calls with retries leave no listener on their signal"({ client, control }) {
    const { signal } = new AbortController();
    const listeners = new Set<unknown>();
    let added = 0;
    signal.addEventListener = (_: string, listener: unknown) => void (listeners.add(listener), (added += 1));
    signal.removeEventListener = (_: string, listener: unknown) => void listeners.delete(listener);
    await client.decide("a", "1");
    await control.fail("refuse", 10);
    for (let round = 0; round < 200; round += 1) {
      await Promise.all(Array.from({ length: 5 }, async () => client.decision("a", { signal })));
    }
    // The proposal, the calls, and their 10 retries.
    same((await control.statuses("/decisions")).length, 1_011);
    same([added >= 1_000, listeners.size], [true, 0]);
  },

  async "the runtime's fetch can be passed as it is"({ url, namespace }) {
    same((await new Synod(url, { namespace, fetch }).put("a", "1")).version, 1);
  },

  async "a wrong path is reported without a retry"({ url, control }) {
    same([await codeOf(new Synod(`${url}/wrong`).get("a")), await control.statuses("")], ["not-found", [404]]);
  },

  async "a wrong port is reported without a retry"({ control }) {
    let attempts = 0;
    const client = new Synod(await control.unusedUrl(), {
      fetch: async (url, init) => fetch(url, init).finally(() => (attempts += 1)),
    });
    const { code, outcome } = await failureOf(client.put("a", "1"));
    same([code, outcome, attempts], ["network", "not-applied", 1]);
  },
};
