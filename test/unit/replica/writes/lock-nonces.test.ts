import { expect, it } from "vitest";
import { logSemantics } from "../../../../src/store/shared/semantics.ts";
import { requestId } from "../../../../src/support/brand.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { Driver, enqueue } from "../../../support/store/driver.ts";
import { ReplicaHarness, members } from "../harness.ts";

it("[K20] a replica reports the nonce of a grant only to the write that has it", () => {
  const [harness, leader] = [new ReplicaHarness(seededRandom(1), members), new Driver()];
  Object.assign(leader, { now: harness.now, semantics: logSemantics.rulesOf050 });
  const apply = leader.applyText.bind(leader);
  leader.applyText = (batch) => (harness.learn(batch), apply(batch));
  const of040 = { type: "write", id: requestId("w"), operation: enqueue("l", "mine") } as const;
  const operation = { ...of040.operation, ifFree: { ttlMs: 30_000, nonce: "nonce" } };
  harness.ask(1, of040);
  leader.one(operation, { id: of040.id });
  harness.ask(2, of040);
  harness.ask(3, { ...of040, operation });
  for (const handle of [1, 2]) {
    expect(harness.answer(handle)).toHaveProperty("outcome.type", "joined");
    expect(harness.answer(handle)).not.toHaveProperty("outcome.grantedTo");
  }
  expect(harness.answer(3)).toHaveProperty("outcome.grantedTo", "nonce");
});
