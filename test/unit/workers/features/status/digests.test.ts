/** `GET /status?digest=true` in a deployment on virtual time, whose replicas hash slowly, fail or disagree. */
import { expect, it, onTestFinished, vi } from "vitest";
import { Synod } from "../../../../../src/client/index.ts";
import type { StatusJson } from "../../../../../src/client/json-types.ts";
import { Store } from "../../../../../src/store/store.ts";
import { Deployment, type Call } from "../regions/deployment.ts";

const asksForDigest = ({ message }: Call): boolean => message.includes('"digest":true');

/** @param prepare changes the deployment after its first write. */
async function statusAfter(prepare: (deployment: Deployment) => void) {
  const deployment = new Deployment();
  const gateway = deployment.gateway("wnam");
  await deployment.until(gateway.start("PUT /kv/a", "1"));
  await deployment.pass(10_000);

  prepare(deployment);
  const { json, tookMs } = await deployment.until(gateway.start("GET /status?digest=true"));
  const { replicas, warnings } = json as unknown as StatusJson;
  return { digests: replicas.map(({ digest }) => digest), warnings, tookMs };
}

const anyDigest = expect.any(String) as string;

it("returns three digests and no warning, although hashing blocks every object for 27 s", async () => {
  const { digests, warnings } = await statusAfter((deployment) => {
    let busyUntil = 0;
    deployment.fate = (call) => {
      if (asksForDigest(call)) busyUntil = Math.max(busyUntil, deployment.now) + 9_000;
      return Math.max(0, busyUntil - deployment.now);
    };
  });
  expect(warnings).toEqual([]);
  expect(digests).toEqual([anyDigest, digests[0], digests[0]]);
});

it("does not wait for the digest of a region that hangs", async () => {
  const { digests, tookMs } = await statusAfter((deployment) => {
    deployment.fate = ({ to }) => (to.region === "weur" ? 600_000 : 0);
  });
  expect(digests).toEqual([anyDigest, anyDigest, undefined]);
  expect(tookMs).toBeLessThan(2_500);
});

it("warns of a replica that fails while it hashes", async () => {
  const { digests, warnings } = await statusAfter((deployment) => {
    deployment.fate = (call) => (asksForDigest(call) && call.to.region === "enam" ? "lost" : 0);
  });
  expect(digests).toEqual([anyDigest, undefined, anyDigest]);
  expect(warnings).toEqual(["the replica in enam has not returned its digest: ask again"]);
});

it("[L2] warns of replicas whose digests differ", async () => {
  const { warnings } = await statusAfter(() => {
    const digest = vi.spyOn(Store.prototype, "digest").mockReturnValueOnce("0123456789abcdef");
    onTestFinished(() => digest.mockRestore());
  });
  expect(warnings).toEqual([expect.stringMatching(/different rows: wnam has the digest 0123456789abcdef; enam, weur/)]);
});

it("lets the library wait for digests in one attempt, as long as its timeout allows", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance", "Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const json = {
    cluster: "c",
    namespace: "default",
    leader: null,
    acceptors: [],
    replicas: [],
    clocks: [],
    warnings: [],
  };
  const slowly = vi.fn(
    async () => new Promise<Response>((resolve) => setTimeout(() => resolve(Response.json(json)), 40_000)),
  );
  const synod = new Synod("http://127.0.0.1:1", { fetch: slowly, timeout: 100 });
  onTestFinished(() => synod.close());

  const status = synod.status({ digest: true });
  await vi.advanceTimersByTimeAsync(101_000);
  expect(await status).toEqual(json);
  expect(slowly).toHaveBeenCalledOnce();
});
