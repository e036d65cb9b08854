/** Runs fragments of the guides to jobs and workflows, as the pages print them, against a real Synod. */
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { describe, expect, it, onTestFinished } from "vitest";
import { Synod, type StepData } from "../../src/client/index.ts";
import { served } from "../support/served.ts";
import { commandFixture } from "./command/fixture.ts";
import { blocksOf } from "./support/manual-page.ts";

const { directory, run, startProgram, url } = commandFixture();
const library = join(import.meta.dirname, "../../src/client/index.ts");
let namespaces = 0;

function fragmentOf(guide: string, marker: string): string {
  const block = blocksOf(`docs/guides/${guide}.md`).find(({ text }) => text.includes(marker));
  if (block === undefined) throw new Error(`the guide ${guide} has no block with ${marker}`);
  return block.text;
}

/** Starts the code in a process, whose `synod` uses a new namespace. */
async function startApp(code: string, env: NodeJS.ProcessEnv = {}) {
  namespaces += 1;
  const namespace = `app-${namespaces}`;
  const address = `${url()}/ns/${namespace}`;
  const file = join(directory, `${namespace}.mts`);
  const head = `import { Synod } from ${JSON.stringify(library)};\nconst synod = new Synod(process.env.SYNOD_URL);`;
  writeFileSync(file, `${head}\n${code}\nconsole.log("ready");`);
  const { child, printed } = startProgram([process.execPath, file], { url: address, env });
  const synod = new Synod(address);
  onTestFinished(() => {
    child.kill("SIGKILL");
    synod.close();
  });
  await expect.poll(() => printed).toMatchObject({ stdout: "ready\n" });
  return { synod, namespace };
}

/** A bank that pays once for each idempotency key. It drops the connection after its first `lostResponses` payments. */
async function startBank(lostResponses: number) {
  const payments = new Map<unknown, unknown>();
  let requests = 0;
  const server = createServer((request, response) => {
    void json(request).then((order) => {
      requests += 1;
      const key = request.headers["idempotency-key"] ?? requests;
      if (!payments.has(key)) payments.set(key, order);
      if (requests <= lostResponses) response.destroy();
      else response.end(JSON.stringify({ paid: payments.get(key) }));
    });
  });
  const { url: address, stop } = await served(server);
  onTestFinished(stop);
  return { env: { BANK_URL: address }, paid: () => [...payments.values()], requests: () => requests };
}

const order = { shop: "north", number: 7, cents: 1200 };
const otherOrder = { ...order, shop: "south" };
const payment = fragmentOf("jobs", "Idempotency-Key");
const step = 'synod.work("charge", (job) => charge(job.data.input, job));';

async function pay(synod: Synod, data: typeof order): Promise<void> {
  const { id } = await synod.enqueue("payments", data);
  await expect.poll(async () => (await synod.job(id, { wait: 5 })).state).toBe("done");
}

describe.each([
  { key: "the guide's key pays each order once", code: payment, repeated: [order], ofTenants: [order, otherOrder] },
  {
    key: "job.id as the key pays wrongly",
    code: payment.replace(/`charge.*?`/, "job.id"),
    repeated: [order, order],
    ofTenants: [order],
  },
])("$key", ({ code, repeated, ofTenants }) => {
  it("if a run is retried after lost responses", async () => {
    const bank = await startBank(2);
    const { synod } = await startApp(code + step, bank.env);
    await synod.queue("charge").update({ attempts: 2, backoff: { delay: 0 } });
    await synod.workflow("order").put({ charge: { queue: "charge" } });
    const started = await synod.workflow("order").start(order);
    expect((await started.ended()).state).toBe("failed");
    expect(bank.paid()).toEqual([order]);
    await started.retry();
    expect((await started.ended()).steps["charge"]?.result).toEqual({ paid: order });
    expect(bank.requests()).toBe(3);
    expect(bank.paid()).toEqual(repeated);
  });

  it("if a restore repeats a step", async () => {
    const bank = await startBank(0);
    const { synod, namespace } = await startApp(code + step, bank.env);
    await synod.workflow("order").put({ review: { event: "ok" }, charge: { queue: "charge", after: ["review"] } });
    const started = await synod.workflow("order").start(order);
    for (const command of [["backup"], ["restore", "--replace"]]) {
      expect(await run([...command, namespace, "--namespace", namespace])).toMatchObject({ code: 0 });
      await started.send("ok", true);
      expect((await started.ended()).state).toBe("done");
    }
    expect(bank.requests()).toBe(2);
    expect(bank.paid()).toEqual(repeated);
  });

  it("if two tenants have the same order number", async () => {
    const bank = await startBank(0);
    await pay((await startApp(code, bank.env)).synod, order);
    await pay((await startApp(code, bank.env)).synod, otherOrder);
    expect(bank.paid()).toEqual(ofTenants);
  });
});

/** The bank and the warehouse of the guide's saga. The response to each request in `lost` never arrives. */
async function startServices(lost: string) {
  const done = new Set<string | undefined>();
  const server = createServer(({ method, url: path }, response) => {
    if (method === "PUT") done.add(path);
    else done.delete(path);
    if (`${method} ${path}` === lost) response.destroy();
    else response.end();
  });
  const { url: address, stop } = await served(server);
  onTestFinished(stop);
  return { env: { BANK_URL: address, WAREHOUSE_URL: address }, done };
}

it.each([
  ["nothing", "done", ["/payments/7", "/parcels/7"]],
  ["PUT /payments/7", "failed", []],
  ["PUT /parcels/7", "failed", []],
])("if the responses to %s are lost, the guide's saga is %s, and leaves %j", async (lost, state, left) => {
  const services = await startServices(lost);
  const { synod } = await startApp(fragmentOf("workflows", "/parcels"), services.env);
  for (const queue of ["charge", "ship"]) await synod.queue(queue).update({ backoff: { delay: 0 } });
  const started = await synod.workflow("purchase").start(order);
  expect([(await started.ended()).state, [...services.done]]).toEqual([state, left]);
});

it("the guide's fan-out sums more results than a job's data holds", async () => {
  const { synod } = await startApp(fragmentOf("workflows", "input.texts"));
  const started = await synod.workflow("words").start({ texts: Array.from({ length: 1001 }, () => "two words") });
  expect((await started.ended()).steps["sum"]?.result).toBe(2002);
});

it("a clean-up step learns what a step has finished before it failed", async () => {
  const synod = new Synod(`${url()}/ns/seats`);
  onTestFinished(() => synod.close());
  await synod.workflow("seats").put({
    reserve: { queue: "seats", each: "input", concurrency: 1, attempts: 1 },
    release: { queue: "seats", onFailure: true, after: ["reserve"] },
  });
  const worker = synod.work<StepData>("seats", { onFailure: () => undefined }, ({ data }) => {
    if (data.item === "taken") throw new Error("the seat is taken");
    return data.step === "reserve" ? data.item : data.finished?.["reserve"];
  });
  const started = await synod.workflow("seats").start(["free", "taken"]);
  const { steps } = await started.ended();
  await worker.stop();
  expect(steps["release"]?.result).toEqual([{ index: 0, result: "free" }]);
});
