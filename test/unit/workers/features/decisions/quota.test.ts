/** The quota for decisions, through the gateway's routes. */
import { expect, it } from "vitest";
import { SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { limits } from "../../../../../src/support/limits.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { Memory } from "../../../../../workers/isolate/memory.ts";
import { AcceptorObjects } from "../../../../support/acceptor-objects.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";

const bytes = 1_000_000;
/** Sixteen of them reach the quota. */
const value = "x".repeat(64_000);

class Deployment extends Gateway {
  readonly proposer = this.token(rule("decisions", "read write"));
  areReplicasSilent = false;
  replicaCalls = 0;
  #ids = 0;

  constructor() {
    super();
    const [acceptors, { transport }] = [new AcceptorObjects(), this.context];
    this.store.driver.semantics = SEMANTICS;
    const call: RequestContext["transport"]["call"] = async (port, ...rest) => {
      if (port === "acceptor") return acceptors.transport(port, ...rest);
      this.replicaCalls += 1;
      return this.areReplicasSilent ? new Promise(() => undefined) : transport.call(port, ...rest);
    };
    this.context = { ...this.context, memory: new Memory(), transport: { call } };
  }

  /** Uses another gateway, so that the proposer's gateway must read the quota. */
  async setQuota(body: object): Promise<void> {
    const { context } = this;
    this.context = this.store.context;
    await this.token(rule("operator", "quota")).must("PUT /quota", body);
    this.context = context;
  }

  /** @returns how many of the new decisions were made. */
  async propose(count: number): Promise<number> {
    let made = 0;
    for (let at = 0; at < count; at += 1) {
      if ((await this.proposer.send(`PUT /decisions/${(this.#ids += 1)}`, value)).status === 201) made += 1;
      await this.store.pass(10);
    }
    return made;
  }
}

it("[O10] a quota refuses new decisions, and earlier ones stay readable and proposable", async () => {
  const deployment = new Deployment();
  await deployment.setQuota({ bytes });
  expect(await deployment.propose(20)).toBe(16);

  // A new gateway has cached no value, and learns of the quota with its first proposal.
  deployment.context = { ...deployment.context, memory: new Memory() };
  expect(await deployment.propose(3)).toBeLessThanOrEqual(1);
  const { proposer } = deployment;
  expect(await proposer.must("GET /decisions/1")).toMatchObject({ value });
  expect(
    await proposer.must("POST /decisions", { proposals: ["2", "new"].map((id) => ({ id, value: "y" })) }),
  ).toMatchObject({
    results: [
      { status: 200, value },
      { status: 507, problem: { code: "quota-exceeded", outcome: "not-applied" } },
    ],
  });
  expect((await proposer.send("GET /decisions/new")).status).toBe(404);

  await deployment.setQuota({ bytes, decisions: false });
  await deployment.store.pass(limits.store.decisionQuotaMs);
  await deployment.propose(1);
  expect(await deployment.propose(2)).toBe(2);
});

it("[O10] each new gateway passes a reached quota with its first proposal", async () => {
  const deployment = new Deployment();
  await deployment.setQuota({ bytes });
  expect(await deployment.propose(17)).toBe(16);
  for (const _ of [1, 2]) {
    deployment.context = { ...deployment.context, memory: new Memory() };
    expect([await deployment.propose(1), await deployment.propose(2)]).toEqual([1, 0]);
  }
});

it("[O10] a quota with `decisions: false` does not bound decisions, and is seldom read", async () => {
  const deployment = new Deployment();
  await deployment.setQuota({ bytes, decisions: false });
  expect([await deployment.propose(5), deployment.replicaCalls]).toEqual([5, 0]);
  expect([await deployment.propose(15), deployment.replicaCalls]).toEqual([15, 1]);
});

it("[O10] no decision waits for silent replicas", async () => {
  const deployment = new Deployment();
  await deployment.setQuota({ bytes });
  deployment.areReplicasSilent = true;
  expect(await deployment.propose(20)).toBe(20);
});
