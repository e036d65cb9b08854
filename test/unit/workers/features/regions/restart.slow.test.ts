/** A restore after a lost majority, among lost calls, restarts, clients, a second operator and an unfinished change. */
import { expect, it } from "vitest";
import { seededRandom } from "../../../../../src/support/random.ts";
import { first, five, initialized, load, type Gateway, type Result } from "./deployment.ts";

it.each([1, 2, 3])(
  "[M17, Y1] ends in one lineage, with the backup's decision and all later writes (seed %d)",
  async (seed) => {
    const regions = seed % 3 === 0 ? five : first;
    const { deployment, gateway } = await initialized({ seed, regions: regions.join() });
    const random = seededRandom(seed);
    const pick = <Item>(items: readonly Item[]): Item =>
      items[Math.floor(random.next() * items.length)] ?? expect.fail();
    const lost = regions.slice(0, (regions.length + 1) / 2);
    // Only the backup will have this decision.
    for (const region of regions.slice(lost.length)) deployment.down.add(region);
    await gateway.must("PUT /decisions/winner", "ada");
    deployment.down.clear();

    void deployment.gateway(pick(regions)).start("POST /regions", { regions, epoch: 0 });
    await deployment.pass(random.next() * 1_500);
    for (const region of lost) deployment.wipe(region);
    deployment.fate = () => (random.next() < 0.03 ? pick(["lost", "reply-lost", 700] as const) : 0);
    deployment.after(5_000 + random.next() * 3_000, () => deployment.restart(pick(regions)));
    const [writer, proposer] = [deployment.gateway(pick(regions)), deployment.gateway(pick(regions))];
    const stopWriting = load(deployment, async (count) => writer.start(`PUT /kv/k${count}`, "x"), 500);
    const stopProposing = load(deployment, async () => proposer.start("PUT /decisions/winner", "bob"), 300);

    const succeed = async (operator: Gateway, line: string, body?: object | string): Promise<Result> => {
      const result = await operator.start(line, body);
      return result.status < 500 ? result : deployment.sleep(200).then(async () => succeed(operator, line, body));
    };
    const restart = async (operator: Gateway): Promise<void> => {
      while ((await succeed(operator, "POST /restore/acceptors")).json["closed"] !== true) await deployment.sleep(200);
    };
    const operator = deployment.gateway(pick(regions));
    await deployment.until(Promise.all([restart(operator), restart(deployment.gateway(pick(regions)))]));
    for (const [line, body] of [
      ["PUT /restore/staged/r", { revision: 7, logTime: 0, replace: true }],
      ["POST /restore/decisions", '{"type":"decision","id":"winner","value":"ada","proposal":"p"}'],
      ["POST /restore/staged/r/finish", { pages: 0 }],
    ] as const) {
      expect((await deployment.until(succeed(operator, line, body))).status, line).toBe(200);
    }
    await deployment.pass(15_000);
    const [writes, proposals] = [await stopWriting(), await stopProposing()];
    deployment.fate = () => 0;

    const decided = proposals.filter(({ status }) => status < 300).map(({ json }) => json["value"]);
    expect(new Set(decided)).toEqual(new Set(["ada"]));
    const acknowledged = writes.flatMap(({ status }, count) => (status < 300 ? [`k${count}`] : []));
    expect(acknowledged.length).toBeGreaterThan(5);
    for (const region of regions) {
      const { json } = await deployment.gateway(region).must("GET /kv?prefix=&limit=1000");
      const keys = (json["keys"] as readonly { readonly key: string }[]).map(({ key }) => key);
      expect(keys).toEqual(expect.arrayContaining(acknowledged));
      expect(keys).not.toContain("a");
    }
  },
);
