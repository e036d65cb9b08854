/** The manual's secondary storage, in two instances of better-auth that share Synod and a database. */
import { betterAuth } from "better-auth";
import { memoryAdapter } from "better-auth/adapters/memory";
import { magicLink } from "better-auth/plugins";
import { Synod } from "synod";
import { expect, it } from "vitest";
import { leaseOfKey } from "../../support/lease-of-key.ts";
import { authStorage } from "./extracted/better-auth.ts";

/** No server listens here: the tests call the handlers. */
const origin = "http://127.0.0.1";
const user = { name: "user", email: "user@example.com", password: "a long enough password" };
const connect = (): Synod => new Synod(process.env["SYNOD_URL"] ?? "", { timeout: 120 });

function startApps(prefix: string, isLimited = false) {
  const tables = { user: [], account: [], session: [], verification: [] };
  const tokens: string[] = [];
  const start = () => {
    const { handler } = betterAuth({
      baseURL: origin,
      secret: "q7Zr2mXv9KpL4sTn8WcY3bHd6JfG1aUe",
      telemetry: { enabled: false },
      database: memoryAdapter(tables),
      secondaryStorage: authStorage(connect(), prefix),
      emailAndPassword: { enabled: true },
      session: { expiresIn: 3600 },
      rateLimit: { enabled: isLimited, storage: "secondary-storage", window: 3600, max: 5 },
      plugins: [magicLink({ expiresIn: 3600, sendMagicLink: ({ token }) => void tokens.push(token) })],
    });
    return async (path: string, body?: object, cookie = ""): Promise<Response> => {
      const headers = { origin, cookie, "content-type": "application/json", "x-forwarded-for": "127.0.0.1" };
      const post = body && { method: "POST", body: JSON.stringify(body) };
      return handler(new Request(`${origin}/api/auth${path}`, { headers, ...post }));
    };
  };
  return { apps: [start(), start()] as const, tables, tokens };
}

const cookieOf = ({ headers }: Response): string =>
  headers
    .getSetCookie()
    .map((one) => one.split(";")[0])
    .join("; ");

async function expectOnlyExpiringKeys(prefix: string): Promise<void> {
  const synod = connect();
  const { entries } = await synod.list(prefix);
  expect(entries).not.toEqual([]);
  for (const { key } of entries)
    expect((await synod.leaseInfo(await leaseOfKey(synod, key)))?.ttl).toBeLessThanOrEqual(3600);
}

it("a session counts in both apps, until the user signs out", async () => {
  const { apps, tables } = startApps("sessions/");
  const cookie = cookieOf(await apps[0]("/sign-up/email", user));
  const session = async (): Promise<unknown> => (await apps[1]("/get-session", undefined, cookie)).json();
  expect(await session()).toMatchObject({ user: { email: user.email } });
  expect(tables.session).toEqual([]);
  await expectOnlyExpiringKeys("sessions/");
  await apps[0]("/sign-out", {}, cookie);
  expect(await session()).toBeNull();
});

it("only one of many concurrent requests can use a magic link", async () => {
  const { apps, tables, tokens } = startApps("links/");
  await apps[0]("/sign-in/magic-link", { email: user.email });
  expect(tables.verification).toEqual([]);
  const uses = apps.flatMap((app) =>
    Array.from({ length: 5 }, async () => app(`/magic-link/verify?token=${tokens[0]}`)),
  );
  expect((await Promise.all(uses)).filter((one) => cookieOf(one).includes("session_token"))).toHaveLength(1);
});

it("both apps share one rate limit in a flood", async () => {
  const { apps } = startApps("limits/", true);
  const responses = await Promise.all(apps.flatMap((app) => Array.from({ length: 25 }, async () => app("/ok"))));
  expect([200, 429].map((wanted) => responses.filter(({ status }) => status === wanted).length)).toEqual([5, 45]);
  await expectOnlyExpiringKeys("limits/");
});
