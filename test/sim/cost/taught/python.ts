/**
 * Runs a Python program as a simulated process. The real interpreter runs it under `virtual_time.py`, which sends each
 * pause and each request here. The simulation stands still while Python computes, so each run gives the same counts.
 */
import { execFileSync, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Host } from "./javascript.ts";
import { root } from "./sources.ts";

type Call =
  | { readonly type: "sleep"; readonly seconds: number }
  | { readonly type: "read" }
  | {
      readonly type: "request";
      readonly method: string;
      readonly path: string;
      readonly headers: Record<string, string>;
      readonly body: string | null;
    };

/** Blocks until Python's next call, which is one line of ASCII. */
function nextCall(pipe: number): Call {
  const buffer = Buffer.alloc(65_536);
  let line = "";
  while (!line.endsWith("\n")) {
    const length = readSync(pipe, buffer);
    if (length === 0) throw new Error("the Python program has ended");
    line += buffer.toString("ascii", 0, length);
  }
  return JSON.parse(line) as Call;
}

/** The program can import the files of `examples/python`. @param cleanUp ends the interpreter. */
export async function runPython(text: string, { process, send, copy }: Host, cleanUp: DisposableStack): Promise<never> {
  const directory = mkdtempSync(join(tmpdir(), "synod-python-"));
  cleanUp.defer(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, "program.py"), text);
  execFileSync("mkfifo", ["calls", "results"], { cwd: directory });
  const args = ["-B", join(import.meta.dirname, "virtual_time.py"), join(root, "examples/python"), `copy-${copy}`];
  const python = spawn("python3", args, { cwd: directory, stdio: ["ignore", "ignore", "inherit"] });
  if (python.pid === undefined) throw new Error("python3 is missing");
  cleanUp.defer(() => void python.kill("SIGKILL"));
  const calls = cleanUp.adopt(openSync(join(directory, "calls"), "r"), closeSync);
  const results = cleanUp.adopt(openSync(join(directory, "results"), "w"), closeSync);

  let reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  async function execute(call: Call): Promise<unknown> {
    switch (call.type) {
      case "sleep":
        return process.sleep(Math.ceil(1000 * call.seconds));
      case "request": {
        const response = await send(call.path, { method: call.method, headers: call.headers, body: call.body });
        reader = response.body?.getReader();
        return { status: response.status, headers: [...response.headers] };
      }
      case "read":
        return Buffer.from((await reader?.read())?.value ?? []).toString("base64");
    }
  }

  for (let result: unknown = null; ; result = await execute(nextCall(calls)))
    writeFileSync(results, `${JSON.stringify({ result: result ?? null, now: process.wallMs / 1000 })}\n`);
}
