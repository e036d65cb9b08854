/** Each kind of wait continues after a broken connection, and ends when it would have ended without the break. */
import { afterAll, describe, expect, it } from "vitest";
import type { Synod } from "../../../src/client/index.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployment, pause, type Network } from "./deployment.ts";
import {
  broken,
  html,
  refuse,
  scripted,
  ScriptedServer,
  silent,
  slow,
  useVirtualTime,
  within,
  type Script,
} from "./scripted-server.ts";

useVirtualTime();
afterAll(digestAtOnce());

const secondsIn = (line: string): number => Number(/wait=(\d+)/.exec(line)?.[1] ?? 0);

/** Responds when the time that the request names has passed. */
const afterWait =
  (script: Script): Script =>
  (request, count) =>
    slow(1000 * secondsIn(request.line), script)(request, count);

const done = { id: "a:1-0", state: "done" };
const cleared = { queue: "a", jobs: 1, finished: true };

describe.each([
  ["a broken connection", broken],
  ["a proxy's error page", html(502)],
])("[G8] after %s", (_, fault) => {
  it.each<[string, (synod: Synod) => Promise<unknown>, object | null]>([
    ["run.ended", async (synod) => synod.run("a:1-0").ended(), done],
    ["run.get", async (synod) => synod.run("a:1-0").get({ wait: 30 }), done],
    ["job", async (synod) => synod.job("a:1-0", { wait: 30 }), done],
    ["queue.retry", async (synod) => synod.queue("a").retry("dead"), cleared],
    ["queue.clear", async (synod) => synod.queue("a").clear("dead"), cleared],
    ["queue.delete", async (synod) => synod.queue("a").delete(), cleared],
    ["decision", async (synod) => synod.decision("a", { wait: 30 }), null],
  ])("%s asks for the time that is left", async (_name, call, result) => {
    const response = result === null ? refuse(404, "decision-not-found") : () => result;
    const server = scripted(slow(20_000, fault), afterWait(response));
    expect(await within(31_000, call(server.client))).toEqual(result);
    expect(server.lines.map(secondsIn)).toEqual([30, 10]);
  });
});

it("[G8] replaces a silent retry once its own wait has passed", async () => {
  const { client } = scripted(
    slow(20_000, broken),
    silent,
    afterWait(() => done),
  );
  expect(await within(37_000, client.job("a:1-0", { wait: 30 }))).toEqual(done);
});

it("[G8] does not round the rest of a wait up beyond a short timeout", async () => {
  const { client } = new ScriptedServer(silent, { timeout: 0.5 }).inTurn(
    slow(20_800, broken),
    afterWait(() => done),
  );
  expect(await within(31_000, client.job("a:1-0", { wait: 30 }))).toEqual(done);
});

it("[G8] follows a service for the time that is left", async () => {
  const unchanged = { service: "a", instances: [], revision: 1, index: 1, more: false };
  const server = scripted(() => unchanged, slow(20_000, broken), silent);
  const changes = server.client.service("a").changes()[Symbol.asyncIterator]();
  await within(0, changes.next());
  await within(25_000, changes.next());
  server.client.close();
  expect(server.lines.map(secondsIn)).toEqual([0, 30, 10]);
});

it("ends a wait if Synod stays away", async () => {
  const { client } = scripted(broken);
  expect(await within(45_000, client.job("a:1-0", { wait: 30 }))).toMatchObject({ retryable: true });
});

it("shortens a worker's claim that Synod has refused late", async () => {
  const server = scripted(slow(18_000, refuse(503, "no-quorum")), silent);
  server.client.work("a", () => undefined);
  await within(19_000, Promise.resolve());
  server.client.close();
  const [first = 0, second] = server.requests.map(({ body }) => (body as { readonly wait: number }).wait);
  expect(second).toBe(first - 18);
});

describe.each([
  ["a lock", "lock-held", async (synod: Synod, wait: number) => synod.lock("a", { wait, ttl: 600 })],
  ["an election", "not-elected", async (synod: Synod, wait: number) => synod.stand("a", { wait, ttl: 600, value: "" })],
])("[G4] a wait for %s whose connection breaks", (_, code, take) => {
  function breakingOnce(afterMs: number): Network {
    let requests = 0;
    return async (_request, send) => {
      requests += 1;
      const response = send();
      if (requests > 1) return response;
      await pause(afterMs);
      throw new TypeError("fetch failed", { cause: { code: "ECONNRESET" } });
    };
  }

  it.each([
    [30, 20],
    [70, 50],
  ])("ends after its %i s, with a break after %i s", async (wait, breakSeconds) => {
    const client = deployment();
    await take(client(), 0);
    const taking = take(client(breakingOnce(breakSeconds * 1000)), wait);
    expect(await within(wait * 1000 - 1000, taking)).toBe("pending");
    expect(await within(3000, taking)).toMatchObject({ code });
  });

  it("succeeds when the holder leaves", async () => {
    const client = deployment();
    const holder = await take(client(), 0);
    const taking = take(client(breakingOnce(20_000)), 30);
    await within(25_000, taking);
    await holder.release();
    expect(await within(1000, taking)).toMatchObject({ token: holder.token + 1 });
  });
});

describe("a wait whose secret ends", () => {
  const unauthorized = refuse(401, "unauthorized");

  it("continues, because `fetch` may have a newer secret", async () => {
    const server = scripted(
      slow(20_000, unauthorized),
      afterWait(() => done),
    );
    expect(await within(31_000, server.client.job("a:1-0", { wait: 30 }))).toEqual(done);
    expect(server.lines.map(secondsIn)).toEqual([30, 10]);
  });

  it("fails with the second refusal", async () => {
    const server = scripted(slow(20_000, unauthorized), unauthorized);
    expect(await within(20_000, server.client.job("a:1-0", { wait: 30 }))).toMatchObject({ code: "unauthorized" });
    expect(server.requests).toHaveLength(2);
  });

  it("differs from a request without a wait, which fails with the first refusal", async () => {
    const server = scripted(unauthorized);
    expect(await within(0, server.client.job("a:1-0"))).toMatchObject({ code: "unauthorized" });
    expect(server.requests).toHaveLength(1);
  });
});
