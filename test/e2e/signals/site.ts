/** A local Synod with a root token and a clock that a test can set, and the commands that run against it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { localWorker } from "../../../src/launcher/bundle.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { Disks } from "../../stress/chaos/faults/disks.ts";
import { tapOption } from "../../support/runtime-warnings/collector.ts";
import { buildEtcdServer, buildsFolder, linkCommand } from "../../support/shared-builds.ts";

const rootToken = "Zq7vN2kX9mB4tR8wL5cH3jF6yD1sP0gA";

/**
 * The Worker of `synod start`, with a route that moves its clock. The platform still runs alarms by the machine's clock,
 * so their times are converted. libfaketime cannot be used, because workerd does not start with it.
 */
const workerText = `
  import server, * as objects from ${JSON.stringify(localWorker.entry)};

  const realNow = Date.now;
  let aheadMs = 0;
  Date.now = () => realNow() + aheadMs;

  const withAlarms = (Original) => class extends Original {
    constructor(ctx, env) {
      const { storage } = ctx;
      const [setAlarm, getAlarm] = [storage.setAlarm.bind(storage), storage.getAlarm.bind(storage)];
      storage.setAlarm = (at) => setAlarm(Number(at) - aheadMs);
      storage.getAlarm = () => getAlarm().then((at) => at && at + aheadMs);
      super(ctx, env);
      this.patchedStorage = storage;
    }
  };
  export const [Acceptor, Checker, Replica] = [objects.Acceptor, objects.Checker, objects.Replica].map(withAlarms);
  export const { Clock } = objects;

  export default {
    fetch(request, env, ctx) {
      const [, ms] = /_clock\\/(-?\\d+)$/.exec(request.url) ?? [];
      if (ms === undefined) return server.fetch(request, env, ctx);
      aheadMs += Number(ms);
      return new Response();
    },
  };
`;

export interface Answer {
  readonly status: number;
  readonly text: string;
}

export interface Running {
  /** Standard output and standard error so far. */
  readonly said: () => string;
  /** The exit code. */
  readonly ended: Promise<number | null>;
}

export interface Site {
  readonly url: string;
  readonly directory: string;
  /** Null unless the test has asked for a disk of its own. */
  readonly disks: Disks | null;
  /** Sends a request as root. @param line such as `GET /status`. */
  ask(line: string, body?: string | object): Promise<Answer>;
  /** As `ask`. @throws {Error} unless the request succeeds. */
  must(line: string, body?: string | object): Promise<string>;
  moveClock(seconds: number): Promise<void>;
  /** @returns the secret of a token for the namespace `default` that expires in an hour. */
  createToken(name: string): Promise<string>;
  /** Starts `synod`, by default with the root token. It ends with the test. */
  start(args: readonly string[], token?: string): Running;
}

/** Starts a site that ends with the test. @param skip gives the site a disk of its own, or is called with the obstacle. */
type StartSite = (skip?: (why: string) => never) => Promise<Site>;

/** Builds the command before the tests of the file. */
export function useSites(): StartSite {
  const built = mkdtempSync(join(buildsFolder(), "signals-"));
  const [command, entry] = [join(built, "synod.mjs"), join(built, "worker.js")];
  beforeAll(async () => {
    writeFileSync(entry, workerText);
    await Promise.all([linkCommand(command), buildEtcdServer()]);
  });
  afterAll(() => rmSync(built, { recursive: true, force: true }));

  return async (skip) => {
    const directory = mkdtempSync(join(built, "site-"));
    const options = { dataDir: join(directory, "data"), port: 0, entry, environment: { SYNOD_TOKEN: rootToken } };
    if (skip !== undefined) await (await startSingle(options)).stop();
    const mounted = skip === undefined ? null : Disks.mount(directory, ["data"]);
    const disks = typeof mounted === "string" ? (skip?.(`no disk can be mounted: ${mounted}`) ?? null) : mounted;
    // These hooks run in reverse order, so the server ends first.
    onTestFinished(() => disks?.unmount());
    const { url, stop } = await startSingle(options);
    onTestFinished(stop);
    return { url, directory, disks, ...requestsTo(url), start: (args, token) => start(command, args, url, token) };
  };
}

function requestsTo(url: string): Pick<Site, "ask" | "must" | "moveClock" | "createToken"> {
  const ask: Site["ask"] = async (line, body) => {
    const [method = "", path = ""] = line.split(" ");
    const headers = { authorization: `Bearer ${rootToken}`, "content-type": "application/json" };
    const response = await fetch(url + path, {
      method,
      headers,
      body: body === undefined ? null : JSON.stringify(body),
    });
    return { status: response.status, text: await response.text() };
  };
  const must: Site["must"] = async (line, body) => {
    const { status, text } = await ask(line, body);
    expect(status, `${line}: ${text}`).toBeLessThan(300);
    return text;
  };
  return {
    ask,
    must,
    async moveClock(seconds) {
      await must(`POST /_clock/${seconds * 1000}`);
    },
    async createToken(name) {
      const rules = [
        ...["keys", "locks", "services"].map((on) => ({ ns: "default", on, may: ["read", "write"] })),
        { ns: "default", on: "jobs", may: ["read", "work"] },
      ];
      const created = await must("POST /tokens", { name, rules, expires: Date.now() + 3_600_000 });
      return (JSON.parse(created) as { readonly secret: string }).secret;
    },
  };
}

function start(command: string, args: readonly string[], url: string, token: string = rootToken): Running {
  const env = { ...process.env, SYNOD_URL: url, SYNOD_TOKEN: token, SYNOD_NAMESPACE: "", NODE_OPTIONS: tapOption };
  const child = spawn(process.execPath, [command, ...args], { env, stdio: ["ignore", "pipe", "pipe"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  let said = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => (said += bytes.toString()));
  return { said: () => said, ended: once(child, "close").then(([code]) => code as number | null) };
}
