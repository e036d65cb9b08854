/** A short run of `examples/javascript` and `examples/python`. The slow file runs the programs with faults. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { expect, it } from "vitest";
import { environment, useExamplePrograms } from "./support/example-programs.ts";

const { directory, children, namespace } = useExamplePrograms();

it("the example's worker does a job", async () => {
  const worker = spawn(process.execPath, ["mailer.mjs"], { cwd: directory, env: environment(namespace("mailer")) });
  children.add(worker);
  const request = {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: '{"data":{"userId":"ada"}}',
  };
  await fetch(`${namespace("mailer")}/queues/mail/jobs`, request);
  expect(String(await once(worker.stdout, "data"))).toBe("sent to ada\n");
});

it("the Python programs do not send urllib's User-Agent, which Cloudflare refuses", () => {
  const program = "import synod; print(synod.HEADERS['User-Agent'])";
  expect(execFileSync("python3", ["-c", program], { cwd: directory, encoding: "utf8" })).toBe("synod-example\n");
});
