/** A closed namespace refuses one copy of a write, and another copy reaches the log after the restore. */
import { describe, expect, it } from "vitest";
import type { ClientReply } from "../../../src/replica/messages.ts";
import type { RestoreCommand } from "../../../src/store/restore/command.ts";
import { logTime, requestId } from "../../../src/support/brand.ts";
import type { HttpAnswer } from "../../support/gateway/http.ts";
import { put } from "../../support/store/driver.ts";
import { backUp, commandsOf, newStore, restoring } from "../../unit/store/restore/driver.ts";
import { Deployment } from "../gray/deployment.ts";

/** Each step of a test gets this time. The late copy needs longer than the refusal and the restore together. */
const stepMs = 1_500;
const lateMs = 2.5 * stepMs;

async function apply({ driver, world }: Deployment, commands: readonly RestoreCommand[]): Promise<void> {
  driver.begin(async () => {
    for (const command of commands) await driver.write("operator", restoring(command), { region: "wnam" });
  });
  await world.run(stepMs);
}

async function closedNamespace(): Promise<Deployment> {
  const deployment = await Deployment.ledBy("wnam", "near");
  await apply(deployment, [{ type: "close" }]);
  // The replica in weur finds the leader, so it forwards the next write at once.
  await send(deployment, "PUT /kv/first", {});
  return deployment;
}

async function send(deployment: Deployment, line: string, json?: object): Promise<Record<string, unknown>> {
  const [method = "", path = ""] = line.split(" ");
  const request = new Request(`http://127.0.0.1${path}`, { method, ...(json && { body: JSON.stringify(json) }) });
  const { cluster, driver, world } = deployment;
  const hearing = driver.hear<HttpAnswer>((tell) => cluster.gateway("weur").fetch(request, tell), stepMs - 1);
  await world.run(stepMs);
  const heard = await hearing;
  if (heard?.type !== "answer") throw new Error(`${line} got no response`);
  return JSON.parse(heard.answer.text) as Record<string, unknown>;
}

async function keysAfterRestore(deployment: Deployment): Promise<unknown> {
  await apply(deployment, commandsOf(backUp(newStore())));
  await deployment.world.run(stepMs);
  return (await send(deployment, "GET /kv?prefix=late"))["keys"];
}

describe("[U1] [Y1] the outcome of a write in a closed namespace", () => {
  it("is not-applied if the write has one copy", async () => {
    const deployment = await closedNamespace();
    const problem = await send(deployment, "PUT /kv/late", {});
    expect(await keysAfterRestore(deployment)).toEqual([]);
    expect(problem).toMatchObject({ code: "awaits-restore", outcome: "not-applied" });
  });

  it("is unknown if the gateway has a copy at a late replica", async () => {
    const deployment = await closedNamespace();
    deployment.hang("weur", false, lateMs);
    const problem = await send(deployment, "PUT /kv/late", {});
    expect(await keysAfterRestore(deployment)).toMatchObject([{ key: "late" }]);
    expect(problem).toMatchObject({ code: "awaits-restore", outcome: "unknown" });
  });

  it("is unknown if the replica has a copy on its way to the leader", async () => {
    const deployment = await closedNamespace();
    const { cluster, world } = deployment;
    // A leader that completes other writes stays (L33).
    world.after(10, () => deployment.load(["wnam"], 50));
    const delays = [lateMs];
    deployment.noiseMs = () => delays.pop() ?? 0;
    const write = { id: requestId("late"), deadline: logTime(world.now + 10_000), operation: put("late", "v") };
    const replies: (ClientReply | null)[] = [];
    cluster.replica("weur").ask({ type: "write", ...write }, (reply) => replies.push(reply));
    await world.run(stepMs);
    expect(await keysAfterRestore(deployment)).toMatchObject([{ key: "late" }]);
    expect(replies).toMatchObject([{ type: "failed", outcome: "unknown" }]);
  });
});
