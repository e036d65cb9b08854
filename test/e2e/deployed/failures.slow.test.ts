/** One table of failures for `work`, `serve` and `jobs`, with real objects. */
import { describe, it } from "vitest";
import { serve, type JobFailure } from "../../../src/client/index.ts";
import { failingHandlers } from "../../support/failing-handlers.ts";
import { servedFetch } from "../../support/processes/fetch-server.ts";
import { useApp } from "./app.ts";

const secret = `whsec_${btoa("a".repeat(32))}`;
const app = useApp("Jobs");

const table = [
  ["throws", "dead", /no mailbox/],
  ["obeys-timeout", "dead", /timeout/],
  ["ignores-timeout", "dead", /timeout/],
  ["hangs", "dead", /timeout/],
  ["large", "dead", /bytes/],
  ["cancelled", "cancelled", null],
  ["restarted", "done", null],
] as const;

describe.concurrent.each(["work", "serve", "jobs"])("[J74] with %s", (adapter) => {
  it.for(table)("the job of the queue %s ends as %s", async ([queue, state, cause], { expect, onTestFinished }) => {
    // The app's `jobs` serves only the namespaces `shop-*`.
    const namespace = `${adapter === "jobs" ? "shop" : adapter}-${queue}`;
    const synod = app.client(namespace);
    const { handler, ...settings } = failingHandlers[queue];
    const errors: string[] = [];
    const onFailure = ({ error }: JobFailure): number => errors.push(String(error));
    onTestFinished(() => synod.close());
    if (adapter === "work") {
      await synod.queue(queue).update(settings);
      synod.work(queue, { onFailure, sigterm: false }, handler);
    } else if (adapter === "serve") {
      const { url, stop } = await servedFetch(serve({ [queue]: handler }, { secret, synod, onFailure }));
      onTestFinished(stop);
      await synod.queue(queue).update({ ...settings, push: { url, secret, strict: true } });
    }

    const { id } = await synod.enqueue(queue, null);
    if (cause === null) await expect.poll(async () => synod.get("started")).not.toBeNull();
    if (queue === "cancelled") await synod.cancelJob(id);
    if (queue === "restarted") {
      await app.ask(`/restart/${namespace}`);
      await synod.put("restarted", "");
    }

    const expected: unknown[] = cause === null ? [] : [expect.stringMatching(cause)];
    await expect.poll(async () => (await synod.job(id, { wait: 60 })).state).toBe(state);
    expect((await synod.job(id)).errors?.map(({ message }) => message) ?? []).toEqual(expected);
    await expect.poll(async () => (adapter === "jobs" ? app.ask(`/errors/${queue}`) : errors)).toEqual(expected);
  });
});
