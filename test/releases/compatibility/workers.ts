/** The library and `synod work` of the last release, from its own sources, work for the current server. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join, resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { Synod } from "../../../src/client/index.ts";
import { launch } from "../recorded/launch.ts";
import { resultOf, type Result } from "./result.ts";

const root = resolve(import.meta.dirname, "../../..");

interface Pair {
  /** The sources of the worker, and its client. */
  readonly checkout: string;
  readonly worker: Synod;
  readonly url: string;
  readonly operator: Synod;
}

// Some attempts fail on purpose.
const options = { sigterm: false, onFailure: () => undefined };
const wait = { wait: 60 };

const aborted = async (signal: AbortSignal): Promise<unknown> => (signal.aborted ? undefined : once(signal, "abort"));

/** Each gets a queue of its own. */
const checks: Readonly<Record<string, (pair: Pair, queue: string) => Promise<void>>> = {
  async "reports results, failures and checkpoints, and stops while it waits"({ worker, operator }, queue) {
    const work = worker.work(queue, { ...options, concurrency: 3 }, ({ data, checkpoint, progress }) => {
      if (checkpoint !== null) return checkpoint;
      progress(0.5, data);
      throw Object.assign(new Error("again"), { after: 0 });
    });
    const added = await Promise.all([1, 2, 3, 4].map(async (data) => operator.enqueue(queue, data)));
    const results = await Promise.all(added.map(async ({ id }) => (await operator.job(id, wait)).result));
    assert.deepEqual(results, [1, 2, 3, 4]);
    await work.stop();
  },

  async "stops a cancelled job, and releases another one"({ worker, operator }, queue) {
    // A worker that loses its lease on a busy machine reports nothing.
    await operator.queue(queue).put({ lease: 21 });
    const [first, second] = [await operator.enqueue(queue, 1), await operator.enqueue(queue, 2)];
    const owner = new AbortController();
    const work = worker.work(queue, { ...options, signal: owner.signal }, async ({ id, signal }) => {
      if (id === first.id) await operator.cancelJob(id);
      else owner.abort();
      await aborted(signal);
    });
    await work.finished;
    const states = await Promise.all([first, second].map(async ({ id }) => (await operator.job(id)).state));
    assert.deepEqual(states, ["cancelled", "waiting"]);
  },

  async "stops at a timeout"({ worker, operator }, queue) {
    await operator.queue(queue).put({ lease: 6, timeout: 1, concurrency: 1, backoff: { delay: 0 } });
    const { id } = await operator.enqueue(queue, 1);
    let isFirstRunning = false;
    const work = worker.work(queue, { ...options, concurrency: 2 }, async ({ attempt, signal }) => {
      if (attempt > 1) return isFirstRunning ? "beside the first" : "alone";
      isFirstRunning = true;
      await aborted(signal);
      await pause(200);
      isFirstRunning = false;
      return "half";
    });
    const { result, errors } = await operator.job(id, wait);
    assert.match(errors?.[0]?.message ?? "", /^timeout/);
    assert.equal(result, "alone");
    await work.stop();
  },

  async "runs a program"({ checkout, url, operator }, queue) {
    const { id } = await operator.enqueue(queue, { src: "7.mp4" });
    const args = [join(checkout, "src/cli/main.ts"), "work", queue, "--", "cat"];
    const child = spawn(process.execPath, args, { env: { ...process.env, SYNOD_URL: url }, stdio: "ignore" });
    const closed = once(child, "close");
    const { result } = await operator.job(id, wait).finally(() => child.kill("SIGTERM"));
    assert.deepEqual([result, await closed], [{ src: "7.mp4" }, [0, null]]);
  },
};

/** @param directory for the data of the server. */
export async function runWorkers(checkout: string, directory: string, timeoutMs: number): Promise<readonly Result[]> {
  const library = (await import(pathToFileURL(join(checkout, "src/client/index.ts")).href)) as { Synod: typeof Synod };
  const { url, stop } = await launch(root, join(directory, "data"));
  const pair = { checkout, url, worker: new library.Synod(url), operator: new Synod(url) };
  const failLate = async (): Promise<never> =>
    assert.fail(await pause(timeoutMs, "it has not ended in time", { ref: false }));
  try {
    return await Promise.all(
      Object.entries(checks).map(async ([name, check], at) =>
        resultOf(`its worker ${name}`, async () => Promise.race([check(pair, `queue-${at}`), failLate()])),
      ),
    );
  } finally {
    pair.worker.close();
    pair.operator.close();
    await stop();
  }
}
