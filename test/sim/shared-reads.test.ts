/** One gateway writes, while overlapping reads at another share calls whose replies are late by random times. */
import { expect, it } from "vitest";
import { wholeService } from "../../src/services/lookup.ts";
import { integerBetween, seededRandom } from "../../src/support/random.ts";
import type { RequestContext } from "../../workers/context.ts";
import { lookUp as lookUpDecision } from "../../workers/features/decisions/decisions.ts";
import { lookUp } from "../../workers/features/services/services.ts";
import { firstSeed } from "../support/seed.ts";
import { serviceOf } from "../support/store/service-examples.ts";
import { initialized, type Gateway } from "../unit/workers/features/regions/deployment.ts";

interface Subject {
  readonly kind: string;
  readonly write: (gateway: Gateway, name: string) => Promise<{ readonly status: number }>;
  readonly exists: (context: RequestContext, name: string) => Promise<boolean>;
}

const subjects: readonly Subject[] = [
  {
    kind: "service",
    write: async (gateway, name) =>
      gateway.start(`PUT /services/${name}/${name}`, { address: "127.0.0.1", port: 1, ttl: 3_600 }),
    async exists(context, name) {
      const { result } = await lookUp(context, { type: "linearizable" }, wholeService(serviceOf(name)));
      return result.instances.length > 0;
    },
  },
  {
    kind: "decision",
    write: async (gateway, name) => gateway.start(`PUT /decisions/${name}`, "value"),
    exists: async (context, name) => (await lookUpDecision(context, name)) !== null,
  },
];

it.each(subjects)("[R16] a shared read sees each $kind that was written before it began", async ({ write, exists }) => {
  const { deployment, gateway: writer } = await initialized();
  const { context } = deployment.gateway("weur");
  await deployment.until(exists(context, "absent"));
  const random = seededRandom(firstSeed);
  deployment.fate = ({ by, from }) => (by === "gateway" && from === "weur" ? integerBetween(random, 0, 800) : 0);
  const written = new Set<string>();
  const violations = new Set<string>();
  const reads: Promise<void>[] = [];
  const read = async (name: string): Promise<void> => {
    const wasWritten = written.has(name);
    const isFound = await exists(context, name);
    if (wasWritten && !isFound) violations.add("a read has missed an earlier write");
    if (name === "absent" && isFound) violations.add("a read has received the result of another");
  };
  for (const name of ["a", "b", "c", "d"]) {
    // A proposal is quick, so only a read that begins before it is sure to find no vote.
    reads.push(read(name));
    await deployment.pass(100);
    const writing = write(writer, name).finally(() => written.add(name));
    do {
      await deployment.pass(integerBetween(random, 10, 90));
      reads.push(read(name), read(name), read("absent"));
    } while (!written.has(name));
    expect((await writing).status).toBe(201);
  }
  await deployment.until(Promise.all(reads));
  expect(violations.size, [...violations].join()).toBe(0);
});
