/** These tests run in Cloudflare's runtime, with the real Synod. Each begins with an empty store. */
import { exports } from "cloudflare:workers";
import { Synod } from "synod";
import { advance, reset } from "synod/testing/worker";
import { beforeEach, expect, it } from "vitest";
// Loads the Worker now, and not during the first request.
import "../src/index.ts";

const app = exports.default;
const synod = new Synod("https://app.test/synod", {
  token: "token-of-the-tests",
  timeout: 100,
  fetch: async (url, init) => app.fetch(url, init),
});

const post = async <Body>(path: string): Promise<Body> =>
  (await app.fetch(`https://app.test${path}`, { method: "POST" })).json<Body>();

const day = 86_400;

beforeEach(async () => reset());

it("either ships an order or cancels it", async () => {
  const propose = async (outcome: string) => app.fetch(`https://app.test/outcomes/7/${outcome}`, { method: "POST" });
  const responses = await Promise.all(["shipped", "cancelled"].map(propose));
  expect(responses.filter(({ status }) => status === 200)).toHaveLength(1);
  const outcome = (await synod.decision("orders/7"))?.text();
  for (const response of responses) expect(await response.json()).toEqual({ outcome });
});

it("holds a seat for one cart, and frees it after 10 minutes", async () => {
  expect(await post("/seats/12/hold/cart-1")).toEqual({ held: true });
  expect(await post("/seats/12/hold/cart-2")).toEqual({ held: false });
  await advance(601);
  expect(await post("/seats/12/hold/cart-2")).toEqual({ held: true });
});

it("gives each ticket another number", async () => {
  expect(await post("/tickets")).toEqual({ ticket: 1 });
  expect(await post("/tickets")).toEqual({ ticket: 2 });
});

it("begins with ticket 1", async () => {
  expect(await post("/tickets")).toEqual({ ticket: 1 });
});

it("refuses a user's sixth login, and says when to try again", async () => {
  const login = async (user: string) => app.fetch(`https://app.test/login/${user}`, { method: "POST" });
  const responses = await Promise.all(Array.from({ length: 6 }, async () => login("ada")));
  const refused = responses.filter(({ status }) => status !== 200);
  expect(refused.map(({ status }) => status)).toEqual([429]);
  expect(Number(refused[0]?.headers.get("Retry-After"))).toBeGreaterThan(0);
  expect(refused[0]?.headers.get("RateLimit")).toContain(";r=0;");
  for (const user of ["grace", "long".repeat(200)]) {
    const { status, headers } = await login(user);
    expect([status, headers.get("RateLimit")]).toEqual([200, '"5-in-60s";r=4;t=60']);
  }
  await advance(61);
  expect((await login("ada")).status).toBe(200);
});

it("sends a mail", async () => {
  const { job } = await post<{ job: string }>("/mail/user-17");
  expect(await synod.job(job, { wait: 60 })).toMatchObject({ state: "done", result: "sent to user-17" });
});

it("charges for an order, and ships it", async () => {
  const { run } = await post<{ run: string }>("/orders/book");
  expect(await synod.run(run).ended()).toMatchObject({ state: "done", steps: { ship: { result: "shipped book" } } });
});

it("reminds a user after 11 days, and ends the trial after 14", async () => {
  const { run } = await post<{ run: string }>("/trials/ada");
  await advance(11 * day);
  expect(await synod.run(run).get()).toMatchObject({ steps: { remind: { result: "reminded ada" } } });
  expect(await synod.queue("mail").get()).toMatchObject({ jobs: { done: 1 } });
  expect(await synod.get("plans/ada")).toBeNull();
  await advance(3 * day);
  expect((await synod.get("plans/ada"))?.text()).toBe("free");
});

it("writes a report at 9:00 in Berlin", async () => {
  await reset({ now: "2030-07-01T00:00:00Z" });
  await advance(day / 2);
  expect((await synod.get("last-report"))?.text()).toContain("2030-07-01T07:0");
});

it("refuses Synod's API without the token", async () => {
  expect((await app.fetch("https://app.test/synod/kv/last-ticket")).status).toBe(401);
});
