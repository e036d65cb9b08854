/** From the overview to the cause within two clicks. `waiting.ts` does the same for runs, and `cluster.ts` for a lost majority. */
import { execFile } from "node:child_process";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";
import type { AttentionJson } from "../../../src/client/json-types.ts";
import { createFixture, it, sidewaysPixels, undoAfterTest, violationsOf } from "./fixture.ts";

const main = resolve(import.meta.dirname, "../../../src/cli/main.ts");

it("leads from a handler that throws to its error, and is green only after the repair", async () => {
  const { url, namespace, synod, page, show, sees, button, confirm } = await createFixture();
  await show("");
  await page.locator(".summary.good", { hasText: "Nothing needs attention" }).waitFor();
  const queue = synod.queue("mail");
  await queue.put({ attempts: 1 });
  await queue.add([{ data: 1 }]);
  const worker = new AbortController();
  undoAfterTest(() => worker.abort());
  const fail = (): never => {
    throw new Error(`no mailbox \u202efor ada ${"and more ".repeat(50)}THE END`);
  };
  void synod.work("mail", { sigterm: false, signal: worker.signal }, fail).finished.catch(() => undefined);
  await expect.poll(async () => (await queue.get()).jobs.dead).toBe(1);
  await button("Refresh").click();
  await page.locator(".summary.bad", { hasText: "1 item needs attention" }).waitFor();
  expect(await violationsOf(page)).toEqual([]);

  // The command prints the same list, and the command of its item shows the error too.
  const run = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, [main, ...args, "--url", url], { env: {} })).stdout;
  const { attention } = JSON.parse(await run("status", "--namespace", namespace)) as { attention: AttentionJson };
  const command = await page.locator(".attention li", { hasText: "Dead jobs" }).locator("code").innerText();
  expect(attention.items).toContainEqual(expect.objectContaining({ kind: "dead-jobs", count: 1, command }));
  expect(await run(...command.split(" ").slice(1))).toContain("no mailbox");

  await page.getByRole("link", { name: "Dead jobs: mail" }).click();
  await sees("no mailbox \\u202efor ada");
  expect(await page.locator("main").innerText()).not.toMatch(/THE END|\u202e/);
  await button("Show all").click();
  await sees("THE END");
  await confirm("Delete all");
  await expect.poll(async () => (await queue.get()).jobs.dead).toBe(0);
  await show("");
  await page.locator(".summary.good").waitFor();
});

it("leads from a lock for which another has waited long to its holder", async () => {
  const { synod, page, show, rows, sees } = await createFixture();
  await synod.lock("deploy", { owner: "release.sh on ci-1", ttl: 600 });
  void synod.lock("deploy", { owner: "ci-2", ttl: 600, wait: Infinity }).catch(() => undefined);
  await show("?long-wait=1");
  await sees(/The lock deploy is held by release.sh on ci-1.*, and 1 other has waited/);
  expect(await page.locator(".summary.good").count()).toBe(0);
  await page.getByRole("link", { name: "Lock with waiters: deploy" }).click();
  await rows.filter({ hasText: /Holds the lock.*release.sh on ci-1/s }).waitFor();
});

it("leads from a paused queue to its button, and from a queue without a worker to that reason", async () => {
  const { synod, page, show, sees, button, ask } = await createFixture();
  await ask("POST", "/queues/mail/pause");
  await synod.queue("mail").add([{ data: 1 }]);
  const item = page.getByRole("link", { name: "Stalled queue: mail" });
  await show("");
  await sees("1 job waits. The queue mail is paused.");
  await item.click();
  await button("Resume queue").click();
  await button("Pause queue").waitFor();
  await show("");
  await sees("No worker has asked the queue mail");
  await item.click();
  await button("Pause queue").waitFor();
  await sees("No worker has asked the queue mail");
});

it("leads from a critical instance to the output of its check, on a phone too", async () => {
  const { page, show, sees, ask, confirm } = await createFixture({ viewport: { width: 320, height: 640 } });
  const checks = [{ kind: "plain", status: "critical", output: "all connections are in use" }];
  await ask("PUT", "/services/payments/payments-1", { address: "192.0.2.1", port: 80, ttl: 600, checks });
  await show("");
  await sees("1 item needs attention");
  expect(await sidewaysPixels(page)).toBe(0);
  expect(await page.locator(".attention code").innerText()).toMatch(/^synod services --health critical payments /);
  await page.getByRole("link", { name: "Unhealthy service: payments" }).click();
  await sees(/payments-1.*critical.*all connections are in use/s);
  await confirm("Start maintenance");
  await show("");
  await page.locator(".summary.bad").waitFor();
  await sees("Every instance of the service payments is in maintenance");
  await ask("PUT", "/services/payments/payments-2", { address: "192.0.2.2", port: 80, ttl: 600 });
  await page.keyboard.press("r");
  await page.locator(".summary.good").waitFor();
});
