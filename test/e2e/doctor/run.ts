/** Runs the built `synod doctor`, and provides the server that it is given as its target. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { linkCommand } from "../../support/shared-builds.ts";
import { served, type Served } from "../../support/served.ts";
import { tapOption } from "../../support/runtime-warnings/collector.ts";

export interface Finding {
  readonly check: string;
  readonly result: string;
  readonly detail: string;
  readonly advice?: string;
}

export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Report extends Ended {
  readonly tookMs: number;
  readonly requests: number;
  readonly findings: Readonly<Record<string, Finding>>;
  /** The checks that failed. */
  readonly failed: readonly string[];
}

export interface Doctor {
  readonly directory: string;
  start(args: readonly string[], token?: string): { readonly child: ChildProcess; readonly ended: Promise<Ended> };
  /** Runs it with `--json`. */
  report(args: readonly string[], token?: string): Promise<Report>;
}

/** Builds the command before the tests of the file. */
export function useDoctor(): Doctor {
  const directory = mkdtempSync(join(tmpdir(), "synod-doctor-"));
  const command = join(directory, "synod.mjs");
  const children: ChildProcess[] = [];
  beforeAll(async () => linkCommand(command));
  afterAll(() => {
    for (const child of children) child.kill("SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  });
  const start: Doctor["start"] = (args, token = "") => {
    const env = { ...process.env, SYNOD_URL: "", SYNOD_TOKEN: token, SYNOD_NAMESPACE: "mine", NODE_OPTIONS: tapOption };
    // Longer waits, for a slow machine. A later flag overrides this one.
    const timeout = args.includes("--measure") ? [] : ["--timeout", "300"];
    const child = spawn(process.execPath, [command, "doctor", ...timeout, ...args], { env });
    children.push(child);
    const printed = { stdout: "", stderr: "" };
    child.stdout.on("data", (bytes: Buffer) => (printed.stdout += bytes.toString()));
    child.stderr.on("data", (bytes: Buffer) => (printed.stderr += bytes.toString()));
    return { child, ended: once(child, "close").then(([code]) => ({ code: code as number | null, ...printed })) };
  };
  return {
    directory,
    start,
    async report(args, token) {
      const ended = await start([...args, "--json"], token).ended;
      if (ended.stdout === "") throw new Error(ended.stderr);
      const json = JSON.parse(ended.stdout) as { tookMs: number; requests: number; findings: readonly Finding[] };
      const findings = Object.fromEntries(json.findings.map((one) => [one.check, one]));
      const failed = json.findings.filter(({ result }) => result === "failed");
      return { ...ended, ...json, findings, failed: failed.map(({ check, detail }) => `${check}: ${detail}`) };
    },
  };
}

/** A server that echoes each request, secrets included. Below `/refusing` it answers 403, and `/silent` answers only OPTIONS. */
export async function startTarget(): Promise<Served & { readonly received: readonly string[] }> {
  const received: string[] = [];
  const server = createServer(({ method, url = "", headers }, response) => {
    const line = `${method} ${url} ${headers.authorization ?? ""}`;
    received.push(line);
    if (url === "/silent" && method !== "OPTIONS") return;
    response.writeHead(url.startsWith("/refusing") ? 403 : 200).end(`${line} body-secret`);
  });
  return { ...(await served(server)), received };
}
