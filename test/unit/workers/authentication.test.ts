/** Whom each kind of secret authenticates, on each kind of server. */
import { beforeEach, describe, expect, it } from "vitest";
import { seededRandom } from "../../../src/support/random.ts";
import { drawSecret, type SecretFormat } from "../../../src/tokens/secrets.ts";
import type { TokenSettings } from "../../../src/tokens/token-record.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { createToken, revokeToken } from "../../../workers/features/tokens/changes.ts";
import { problemOf } from "../../../workers/http/responses/problems.ts";
import { namespaceOf } from "../../../workers/http/routing/paths.ts";
import { authenticate, digestAtOnce } from "../../support/gateway/http.ts";
import { always, Deployment, settingsWith } from "./features/tokens/deployment.ts";

beforeEach(digestAtOnce);

const rootTokens = { SYNOD_TOKEN: "the-first-root-token", SYNOD_TOKEN_NEXT: "the-next-root-token" };
const closed = rootTokens;
const open = { SYNOD_OPEN: "true" };
const unconfigured = {};

const unknown = (format: SecretFormat): string => drawSecret(seededRandom(1), "7kf2m9qd4xw1", format);
const mistyped = unknown("synod").slice(0, -1);

async function stored(synod: Deployment, format: SecretFormat, given: Partial<TokenSettings> = {}): Promise<string> {
  const { secret } = await createToken(synod.root, settingsWith(given), format);
  return secret ?? expect.fail("a new token has a secret");
}

async function revoked(synod: Deployment, format: SecretFormat): Promise<string> {
  const { token, secret } = await createToken(synod.root, settingsWith({}), format);
  await revokeToken(synod.root, token.id, always);
  return secret ?? expect.fail("a new token has a secret");
}

async function inOutage(synod: Deployment, format: SecretFormat): Promise<string> {
  const secret = await stored(synod, format);
  synod.majority = "fails";
  synod.nearest = null;
  return secret;
}

async function enter(
  synod: Deployment,
  env: object,
  secret: string | null,
  path: string,
  host = "127.0.0.1",
): Promise<RequestContext> {
  const headers = secret === null ? {} : { authorization: `Bearer ${secret}` };
  const request = new Request(`http://${host}${path}`, { headers });
  const gateway = synod.gateway();
  return authenticate(request, env, {}, (_request, _env, _execution, unchecked) => ({
    ...gateway,
    namespace: unchecked ?? namespaceOf(request.url),
  }));
}

/** @returns the name of the request's principal, or the code of its refusal. */
async function outcomeOf(synod: Deployment, env: object, secret: string | null, path = "/kv/a"): Promise<string> {
  const outcome = enter(synod, env, secret, path).then(
    ({ principal }) => principal.name,
    (error: unknown) => problemOf(error).code,
  );
  await synod.store.quiet();
  return outcome;
}

type MakeSecret = (synod: Deployment) => Promise<string> | string | null;
const elsewhere = { addresses: ["198.51.100.0/24"] };

/** The stored tokens have the name `app`. */
const secrets: readonly (readonly [kind: string, onClosed: string, onOpen: string, make: MakeSecret])[] = [
  ["no secret", "unauthorized", "root", () => null],
  ["the root token", "root", "root", () => rootTokens.SYNOD_TOKEN],
  ["the next root token", "root", "root", () => rootTokens.SYNOD_TOKEN_NEXT],
  ["any other text", "unauthorized", "root", () => "something"],
  ["a mistyped token", "unauthorized", "unauthorized", () => mistyped],
  ["a stored token", "app", "app", (synod) => stored(synod, "synod")],
  ["a stored UUID", "app", "app", (synod) => stored(synod, "uuid")],
  ["an unknown token", "unauthorized", "unauthorized", () => unknown("synod")],
  ["an unknown UUID", "unauthorized", "root", () => unknown("uuid")],
  ["a revoked token", "unauthorized", "unauthorized", (synod) => revoked(synod, "synod")],
  ["a revoked UUID", "unauthorized", "root", (synod) => revoked(synod, "uuid")],
  ["a token for other addresses", "forbidden", "forbidden", (synod) => stored(synod, "synod", elsewhere)],
  ["a UUID for other addresses", "forbidden", "forbidden", (synod) => stored(synod, "uuid", elsewhere)],
  ["a token in an outage", "no-quorum", "no-quorum", (synod) => inOutage(synod, "synod")],
  ["a UUID in an outage", "no-quorum", "root", (synod) => inOutage(synod, "uuid")],
];

describe.each(secrets)("%s", (_kind, onClosed, onOpen, make) => {
  it.each([
    ["a server with a root token", onClosed, closed],
    ["an open server", onOpen, open],
    ["an open server that also has a root token", onOpen, { ...open, ...rootTokens }],
    ["a server whose root token is missing", "token-not-set", unconfigured],
  ])("on %s: %s", async (_server, expected, env) => {
    const synod = new Deployment();
    await synod.create();
    expect(await outcomeOf(synod, env, await make(synod))).toBe(expected);
  });
});

describe("the root token", () => {
  it.each([unknown("synod"), unknown("uuid"), mistyped])(
    "[Z12] needs no lookup, even in the form %s",
    async (secret) => {
      const synod = new Deployment();
      expect(await outcomeOf(synod, { SYNOD_TOKEN: secret }, secret)).toBe("root");
      expect(synod.calls).toBe(0);
    },
  );
});

describe("a root token of fewer than 16 characters", () => {
  const [short, enough] = ["x".repeat(15), "x".repeat(16)];

  it.each(["SYNOD_TOKEN", "SYNOD_TOKEN_NEXT"])("is refused as %s, like a wrong guess, with its cause", async (name) => {
    for (const secret of [short, "guess"]) {
      await expect(enter(new Deployment(), { ...closed, [name]: short }, secret, "/kv/a")).rejects.toMatchObject({
        code: "unauthorized",
        message: expect.stringContaining(`${name} has fewer than 16 characters`) as unknown,
      });
    }
  });

  it("locks out neither API tokens nor the other root token", async () => {
    const [synod, env] = [new Deployment(), { SYNOD_TOKEN: short, SYNOD_TOKEN_NEXT: enough }];
    expect(await outcomeOf(synod, env, await stored(synod, "synod"))).toBe("app");
    expect(await outcomeOf(synod, env, enough)).toBe("root");
  });
});

describe("SYNOD_OPEN", () => {
  const deployed = "synod.example.workers.dev";

  it.each([open, { ...open, ...rootTokens }])("does not open a public host name: %j", async (env) => {
    const entered = enter(new Deployment(), env, null, "/kv/a", deployed);
    await expect(entered).rejects.toThrow("set SYNOD_TOKEN and remove SYNOD_OPEN");
  });

  it.each([
    ["localhost:8787", open],
    ["synod", open],
    [deployed, { ...open, SYNOD_HOSTS: deployed }],
  ])("opens %s with %j", async (host, env) => {
    expect((await enter(new Deployment(), env, null, "/kv/a", host)).principal.root).toBe(true);
  });
});

describe("a refusal", () => {
  it.each([
    [null, "send the header Authorization: Bearer <token>"],
    [mistyped, "the token is incomplete or mistyped"],
    ["something", "the token is wrong"],
  ])("of %s says: %s", async (secret, message) => {
    await expect(enter(new Deployment(), closed, secret, "/kv/a")).rejects.toMatchObject({ message });
  });
});

describe("special paths", () => {
  const publicTime = { SYNOD_PUBLIC_TIME: "true" };

  it.each([
    ["/readyz", mistyped, closed, "anonymous"],
    ["/readyz", mistyped, open, "root"],
    ["/readyz", null, unconfigured, "anonymous"],
    ["/tokens/exchange", rootTokens.SYNOD_TOKEN, closed, "anonymous"],
    ["/tokens/exchange", null, open, "root"],
    ["/tokens/exchange", null, unconfigured, "token-not-set"],
    ["/v1/acl/login", null, closed, "anonymous"],
    ["/kv/acl/login", null, closed, "unauthorized"],
    ["/time", null, closed, "unauthorized"],
    ["/time", null, { ...closed, ...publicTime }, "anonymous"],
    ["/time", "something", { ...closed, ...publicTime }, "unauthorized"],
    ["/time", null, { ...open, ...publicTime }, "root"],
    ["/time", null, publicTime, "token-not-set"],
    ["/kv/a", null, { ...closed, ...publicTime }, "unauthorized"],
    ["/ns/Bad/kv/a", null, closed, "unauthorized"],
    ["/ns/Bad/kv/a", unknown("uuid"), closed, "unauthorized"],
    ["/ns/Bad/kv/a", unknown("uuid"), open, "invalid-namespace"],
    ["/ns/Bad/kv/a", rootTokens.SYNOD_TOKEN, closed, "invalid-namespace"],
    ["/ns/_system/status", rootTokens.SYNOD_TOKEN, closed, "root"],
  ])("%s with %s and %j: %s", async (path, secret, env, expected) => {
    const synod = new Deployment();
    await synod.create();
    expect(await outcomeOf(synod, env, secret, path)).toBe(expected);
  });

  it("refuses a stored token in the system namespace", async () => {
    const synod = new Deployment();
    expect(await outcomeOf(synod, closed, await stored(synod, "synod"), "/ns/_system/status")).toBe("forbidden");
  });
});
