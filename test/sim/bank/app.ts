/** The shop: the code of the guide's saga with a list of items and a mail, run by crashing workers or behind a push URL. */
import { stripTypeScriptTypes } from "node:module";
import { runInThisContext } from "node:vm";
import { SynodError, type RunningJob, type Step, type StepData, type Synod } from "../../../src/client/index.ts";
import { runPushed, type Push } from "../../../src/client/jobs/pushed.ts";
import { defaultSettings } from "../../../src/store/jobs/storage/record.ts";
import { outcomeHeader, toStatusReply } from "../../../src/wire/job-outcome.ts";
import { deliver } from "../../../workers/features/jobs/push.ts";
import { freshIdentity } from "../../../workers/http/identity.ts";
import { blocksOf } from "../../e2e/support/manual-page.ts";
import { running } from "../library/client-process.ts";
import { env, itemUrl, slowestMs, type Outside } from "./outside.ts";
import type { Program, Town } from "./town.ts";

export const workflow = "purchase";

type Handler = (job: RunningJob, env: undefined, synod: Synod) => unknown;

export interface Saga {
  readonly steps: Readonly<Record<string, Step>>;
  readonly handlers: Readonly<Record<string, Handler>>;
}

/** Runs the code block of the guide, and collects what it defines. */
export async function sagaOfGuide({ fetch }: Outside): Promise<Saga> {
  const block = blocksOf("docs/guides/workflows.md").find(({ text }) => text.includes(`workflow("${workflow}")`));
  const body = stripTypeScriptTypes(block?.text ?? "");
  const code = runInThisContext(`async ({ synod, fetch, process, AbortSignal }) => {${body}}`) as (
    globals: object,
  ) => Promise<void>;

  const [steps, handlers] = [{}, {}];
  const synod = {
    workflow: () => ({ put: (given: object) => Object.assign(steps, given) }),
    work: (queue: string, handler: unknown) => Object.assign(handlers, { [queue]: handler }),
  };
  const timeout = (ms: number): AbortSignal | undefined => running.getStore()?.abortAfter(ms);
  await code({ synod, fetch, process: { env }, AbortSignal: { timeout } });
  return { steps, handlers };
}

/** Reserves each item before the order is shipped, with the clean-up that the guide advises for a list. */
export function withItems({ steps, handlers }: Saga, { fetch }: Outside, concurrency: number): Saga {
  const send =
    (method: string): Handler =>
    async ({ data }) => {
      const { input, item } = data as StepData<{ readonly number: number }, string>;
      return fetch(itemUrl(input.number, item), { method });
    };
  return {
    steps: {
      ...steps,
      // After the charge, so that a run can fail without any job that is done.
      reserve: { queue: "reserve", each: "input.items", after: ["charge"], attempts: 3 },
      ship: { ...steps["ship"], after: ["charge", "reserve"] } as Step,
      release: { queue: "release", each: "input.items", onFailure: true, concurrency },
    },
    handlers: { ...handlers, reserve: send("PUT"), release: send("DELETE") },
  };
}

/** Adds a last step that sends a mail. While the deployment is wrong, it passes a priority that only Synod refuses. */
export function withMail({ steps, handlers }: Saga, town: Town): Saga {
  const confirm: Handler = async (job, _, synod) => {
    const { number } = (job.data as StepData<{ readonly number: number }>).input;
    const priority = town.deployment === "wrong" ? 10 : 9;
    if (priority === 10) town.world.count("wrong-option");
    if (number % 2 === 0) job.withResult({ jobs: [{ queue: "mail", data: number, priority }] });
    else await synod.enqueue("mail", number, { priority });
  };
  return {
    steps: { ...steps, confirm: { queue: "confirm", after: ["ship"], attempts: 4 } },
    handlers: { ...handlers, confirm },
  };
}

/** What a developer may add to the guide's `refund`, to save a needless call of the bank. */
export const drafts = [{}, { undo: "charge" }, { if: "charge" }, { if: "charge.status" }] as const;

/** Stores the draft. If Synod refuses it, the developer follows the refusal, and removes the addition. */
export async function define(town: Town, synod: Synod, { steps }: Saga, draft: object): Promise<void> {
  try {
    await synod.workflow(workflow).put({ ...steps, refund: { ...steps["refund"], ...draft } as Step });
  } catch (error) {
    if (!SynodError.is(error, "invalid-body") || !error.message.includes("undo only what it finds")) throw error;
    town.world.count("draft-refused");
    await synod.workflow(workflow).put(steps);
  }
}

/** The route would probe the URL with a real request, so this writes the commands to a replica. */
export function configureQueues({ world, cluster }: Town, { handlers }: Saga, isPushed: boolean): void {
  const push = isPushed ? { url: "http://127.0.0.1/jobs", headers: {}, timeoutMs: slowestMs - 4_000 } : null;
  const settings = { ...defaultSettings, attempts: 2, concurrency: 50, push };
  for (const queue of Object.keys(handlers)) {
    const operation = { type: "jobs", command: { type: "configure", queue, settings } } as const;
    const request = { type: "write", ...freshIdentity(world.random), operation } as const;
    const send = (): void =>
      cluster.replica("wnam").ask(request, (reply) => reply?.type === "outcome" || world.after(500, send));
    world.after(0, send);
  }
}

/** Runs a program until it crashes, and then again. @returns the life that runs now. */
function keepRunning(town: Town, name: string, main: (program: Program) => Promise<void>): () => Program {
  const { world, rng } = town;
  let current: Program;
  const start = (): void => {
    current = town.start(name, main);
    world.after(rng.between(10_000, 80_000), () => {
      if (!town.hasFaults) return;
      world.count("app-crashed", name);
      current.process.die();
      world.after(500, start);
    });
  };
  start();
  return () => current;
}

export function startWorkers(town: Town, { handlers }: Saga): void {
  for (const name of ["worker-1", "worker-2"]) {
    keepRunning(town, name, async ({ synod }) => {
      const options = { worker: name, concurrency: 20, sigterm: false, onError: () => undefined };
      const workers = Object.entries(handlers).map(([queue, handler]) =>
        synod.work(queue, options, (job) => handler(job, undefined, synod)),
      );
      await Promise.all(workers.map(async ({ finished }) => finished));
    });
  }
}

/**
 * Runs the handlers as `serve` does, without its signatures. The replicas use the production `deliver`.
 * @returns the `fetch` that `deliver` must get.
 */
export function startServer(town: Town, { handlers }: Saga): (url: string, init: RequestInit) => Promise<Response> {
  const { world, rng } = town;
  const server = keepRunning(town, "server", async () => undefined);
  const after = (ms: number, then: () => void): (() => void) => {
    let isCancelled = false;
    world.after(ms, () => {
      world.stir();
      if (!isCancelled) then();
    });
    return () => (isCancelled = true);
  };
  town.pushTarget = async (push, job, stop) =>
    deliver(push, job, { allowPrivate: true, allowAddresses: true }, stop, after);

  return async (_, { body, signal }) => {
    const { process, synod } = server();
    if (!process.isAlive) throw new Error("the connection was refused");
    const { promise, resolve, reject } = Promise.withResolvers<Response>();
    const reset = (): void => void after(0, () => reject(new Error("the connection was closed")));
    process.onDeath.add(reset);

    // Behind many proxies, a handler never learns that its request has closed.
    const [closed, isTold] = [new AbortController(), rng.chance(0.5)];
    signal?.addEventListener("abort", () => {
      world.count("push-closed");
      reset();
      if (isTold) process.receive(10, () => closed.abort());
    });
    if (town.hasFaults && rng.chance(0.15)) {
      world.count("proxy-gave-up");
      after(2_000, () => resolve(new Response(null, { status: 504 })));
    }

    const respond = async (): Promise<void> => {
      const app = { handlers, env: undefined, synod: () => synod };
      const outcome = await runPushed(JSON.parse(body as string) as Push, app, { stop: closed.signal });
      const { status, text } = toStatusReply(outcome);
      after(10, () => resolve(new Response(text, { status, headers: { [outcomeHeader]: outcome.type } })));
    };
    process.receive(10, () => void respond().catch((error: unknown) => world.fail(error)));
    return promise;
  };
}
