/** Each kind of wrong edit of `SYNOD_REGIONS`, on the package's Worker in the real runtime, with data on disk. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { durableObjects, token, workerOf } from "../../support/processes/app-worker.ts";
import { useDoctor } from "../doctor/run.ts";

const doctor = useDoctor();
const directory = mkdtempSync(join(tmpdir(), "synod-wrong-list-"));
let worker: Awaited<ReturnType<typeof workerOf>>;
beforeAll(async () => {
  worker = await workerOf("synod", join(import.meta.dirname, "../../../workers/package.ts"), false);
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** One deployment with its data. Each call of `deploy` replaces the running Worker. */
class Deployment {
  url = "";
  readonly #data = mkdtempSync(join(directory, "data-"));
  #miniflare: Miniflare | undefined;

  constructor() {
    onTestFinished(async () => this.#miniflare?.dispose());
  }

  async deploy(variables: Readonly<Record<string, string>>): Promise<void> {
    await this.#miniflare?.dispose();
    const bindings = { SYNOD_TOKEN: token, ...variables };
    const workers = [{ ...worker, bindings, durableObjects }];
    this.#miniflare = new Miniflare({
      ...convertV4MiniflareOptions({ workers, host: "127.0.0.1", port: 0, cf: false }),
      resourcePersistencePath: this.#data,
      handleStructuredLogs: () => undefined,
      telemetry: { enabled: false },
    });
    this.url = (await this.#miniflare.ready).origin;
  }

  /** @param line a method and a path. */
  async send(line: string, body?: object | string, secret = token): Promise<Record<string, unknown>> {
    const [method = "", path = ""] = line.split(" ");
    const isJson = typeof body === "object";
    const headers = { authorization: `Bearer ${secret}`, ...(isJson && { "content-type": "application/json" }) };
    const response = await fetch(this.url + path, {
      method,
      headers,
      body: isJson ? JSON.stringify(body) : (body ?? null),
    });
    const text = await response.text();
    return { ...(text.startsWith("{") ? (JSON.parse(text) as object) : { text }), status: response.status };
  }

  /** Repeats the request until it gets the expected response, because a slow machine can make a region look silent. */
  async expect(expected: object, ...request: Parameters<Deployment["send"]>): Promise<void> {
    await expect.poll(async () => this.send(...request), { timeout: 30_000, interval: 500 }).toMatchObject(expected);
  }
}

const asia = "apac,eeur,oc";

it.for([
  { edit: "one region is replaced", wrong: "apac,eeur,wnam" },
  { edit: "two regions are replaced", wrong: "wnam,enam,apac" },
  { edit: "all regions are replaced", wrong: "sam,afr,me" },
  { edit: "three regions become five", wrong: `${asia},wnam,enam` },
  { edit: "the variable is missing", wrong: null },
])("[F15] [F17] [F18] if $edit, both the undo and the advice lead back", { timeout: 240_000 }, async ({ wrong }) => {
  const deployment = new Deployment();
  await deployment.deploy({ SYNOD_REGIONS: asia });
  const rules = [{ ns: "default", on: "decisions", may: ["read", "write"] }];
  await deployment.expect({ value: "first" }, "PUT /decisions/d", "first");
  await deployment.expect({ key: "a" }, "PUT /ns/mine/kv/a", "1");
  const secret = String((await deployment.send("POST /tokens", { name: "app", rules }))["secret"]);

  await deployment.deploy(wrong === null ? {} : { SYNOD_REGIONS: wrong });
  const corrected = `${wrong ?? "wnam,enam,weur"};${asia}`;
  const advice: unknown = expect.stringContaining(`Deploy with SYNOD_REGIONS = "${corrected}"`);
  await deployment.expect({ status: 503, code: "wrong-regions", detail: advice }, "PUT /decisions/d", "second");
  await deployment.expect({ status: 503, detail: advice }, "PUT /decisions/d", "second", secret);
  for (const path of ["", "/ns/mine", "/ns/_system"]) {
    await deployment.expect({ warnings: [advice], set: { epoch: 0, lost: [] } }, `GET ${path}/status`);
    await deployment.expect({ status: 503, reasons: [advice] }, `GET ${path}/monitor`);
  }
  const { code, failed, stdout } = await doctor.report(["--url", deployment.url], token);
  expect({ code, failed }).toEqual({ code: 1, failed: [advice] });
  expect(stdout).not.toMatch(/lost|recover/);

  for (const regions of [asia, corrected]) {
    await deployment.deploy({ SYNOD_REGIONS: regions });
    await deployment.expect({ value: "first" }, "PUT /decisions/d", "third", secret);
    await deployment.expect({ text: "1" }, "GET /ns/mine/kv/a");
    await deployment.expect({ key: "b" }, `PUT /ns/new-${regions.length}/kv/b`, "2");
    await deployment.expect({ warnings: [], set: { epoch: null } }, "GET /ns/synod-doctor/status");
    await deployment.expect({ status: 200, reasons: [] }, "GET /monitor");
  }
});

it("[F17] a namespace that began during the mistake is found again", { timeout: 240_000 }, async () => {
  const deployment = new Deployment();
  await deployment.deploy({});
  await deployment.expect({ key: "a" }, "PUT /ns/late/kv/a", "1");
  await deployment.deploy({ SYNOD_REGIONS: asia });
  const corrected = `${asia};enam,weur,wnam`;
  const detail: unknown = expect.stringContaining(`"${corrected}"`);
  await deployment.expect({ detail }, "PUT /ns/late/kv/a", "2");
  await deployment.deploy({ SYNOD_REGIONS: corrected });
  await deployment.expect({ text: "1" }, "GET /ns/late/kv/a");
});

it.for([true, false])(
  "doctor warns if SYNOD_OPEN overrides the token (set: %s)",
  { timeout: 240_000 },
  async (isOpen) => {
    const deployment = new Deployment();
    await deployment.deploy(isOpen ? { SYNOD_OPEN: "true" } : {});
    const { findings } = await doctor.report(["--url", deployment.url], token);
    expect(findings["write-and-read"]?.result).toBe("ok");
    expect(findings["access"]?.result).toBe(isOpen ? "warning" : undefined);
  },
);
