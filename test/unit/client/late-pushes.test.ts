/** Synod ends an attempt long before the timeout by the handler's clock, as after a push that has arrived late. */
import { once } from "node:events";
import { describe, expect, it } from "vitest";
import type { JobHandler } from "../../../src/client/index.ts";
import type { Push } from "../../../src/client/jobs/pushed.ts";
import { rule } from "../../support/gateway/permissions.ts";
import { StepSite } from "./step-site.ts";

type End = (site: StepSite, push: Push) => Promise<unknown>;

const reported =
  (report: object): End =>
  async ({ root }, { id, token }) =>
    root.must("POST /attempts", { attempts: [{ id, token, ...report }] });
const timedOut = reported({ failed: { message: "timeout: the attempt ran longer than the queue allows", after: 0 } });
const released = reported({ released: true });
const cancelled: End = async ({ synod }, { id }) => synod.cancelJob(id);
const doneByAnother: End = async (site) => reported({ done: 1 })(site, await site.claim());
const inTurn =
  (...ends: readonly End[]): End =>
  async (site, push) => {
    for (const end of ends) await end(site, push);
  };

describe.each<[string, JobHandler]>([
  ["obeys its signal", async ({ signal }) => once(signal, "abort").then(() => null)],
  ["finishes its work", () => "sent"],
])("[J74] a handler that %s after its request has closed", (_, rest) => {
  it.each<[string, readonly string[], number, End]>([
    ["the timeout has passed", ["dead"], 1, async ({ store }) => store.skip(11_000)],
    ["the replica has reported the timeout", ["dead"], 1, timedOut],
    ["the next attempt has begun", ["retry"], 2, inTurn(timedOut, async (site) => site.claim())],
    ["the job was cancelled", [], 1, cancelled],
    ["the replica has confirmed a cancel", [], 1, inTurn(cancelled, released)],
    ["the job was given back", [], 1, released],
    ["the job was given back, and has begun again", [], 1, inTurn(released, async (site) => site.claim())],
    ["the job was given back, and is done", [], 1, inTurn(released, doneByAnother)],
  ])("if %s, calls onFailure with %j", async (_end, next, attempts, end) => {
    const site = new StepSite();
    await site.root.must("PUT /queues/q", { timeout: 10, attempts });
    await site.synod.enqueue("q", 1);
    const push = await site.claim();

    const request = new AbortController();
    const handler: JobHandler = async (...args) => {
      await end(site, push);
      request.abort();
      return rest(...args) as unknown;
    };
    await site.serve(push, handler, request.signal, site.clientOf(site.token(rule("jobs", "work", "q"))));
    expect(site.failures.map((failure) => failure.next)).toEqual(next);
  });
});
