/** A reserve of `limit` over hundreds of calls, against the gateway's routes and one store. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { Server } from "./limit-server.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date", "performance"] }));
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

describe("a reserve", () => {
  it.each([
    { limit: 100, per: 1, clients: 1, mostRequests: 400 },
    { limit: 100, per: 1, clients: 4, mostRequests: 400 },
    { limit: 125, per: 1, clients: 1, mostRequests: 350 },
    { limit: 1000, per: 1, clients: 1, mostRequests: 50 },
    { limit: 100, per: 60, clients: 1, mostRequests: 120 },
  ])("[K19] refuses none of 80 calls in a period: %j", async ({ limit, per, clients, mostRequests }) => {
    const server = new Server();
    const all = Array.from({ length: clients }, () => new Synod(server));
    for (let call = 0; call < 400; call += 1) {
      expect(await all[call % clients]?.limit("a", { limit, per, reserve: 10 })).toMatchObject({ allowed: true });
      server.pass((12 + (call % 2)) * per);
    }
    expect(server.requests).toBeLessThanOrEqual(mostRequests);
  });
});
