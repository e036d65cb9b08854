/** The exchange of JWTs, with a real issuer on loopback and the system namespace on virtual time. */
import { exportSPKI, generateKeyPair, SignJWT, UnsecuredJWT } from "jose";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { SecretRecord, TokenRecord, TokenSettings, Trust } from "../../../../../src/tokens/token-record.ts";
import { settingsIn } from "../../../../../workers/features/tokens/routes/token-json.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { changeToken, revokeSelf, revokeToken, rotateToken } from "../../../../../workers/features/tokens/changes.ts";
import { limitsOf } from "../../../../../workers/features/tokens/delegation.ts";
import { exchangeJwt } from "../../../../../workers/features/tokens/exchange.ts";
import { digestOf } from "../../../../../workers/features/tokens/credentials.ts";
import { Issuer } from "../../../../support/issuer.ts";
import { always, codeFrom, Deployment, problemFrom, readsKeys, settingsWith } from "./deployment.ts";

const issuer = await Issuer.start();
afterAll(async () => issuer.stop());

const claims = { repository_id: ["42"], ref: ["refs/heads/main", "refs/tags/*"] };
const fitting = { aud: "synod", sub: "repo:shop", repository_id: "42", ref: "refs/heads/main" };

async function trusting(changed: Partial<Trust> = {}, given: Partial<TokenSettings> = {}) {
  issuer.reset();
  const synod = new Deployment();
  const trust = { issuer: issuer.url, audience: "synod", claims, ...changed };
  const token = await synod.create({ trust, ...given });
  // Virtual timers would fire while the issuer is asked.
  const gateway: RequestContext = { ...synod.gateway(), after: () => () => undefined };
  const sign = async (more: object = {}): Promise<string> => issuer.sign({ ...fitting, ...more }, synod.store.now);
  const exchange = async (jwt: string, wanted: object = {}) =>
    exchangeJwt(gateway, jwt, { ttl: 3600, format: "synod", ...wanted });
  return { synod, gateway, token, trust, sign, exchange };
}

describe("[Z17] an exchanged secret", () => {
  it("has the rules and the number of its trust, and its key is deleted an hour after it expires", async () => {
    const { synod, token, sign, exchange } = await trusting();
    const before = synod.keys;
    const { secret, ends } = await exchange(`${await sign()}\n`, { ttl: 600 });
    expect(ends).toBe(synod.store.now + 600_000);
    synod.store.skip(599_999);
    const { id, number } = token;
    expect((await synod.as(secret)).principal).toMatchObject({ id, number, rules: [readsKeys], subject: "repo:shop" });
    synod.store.skip(1);
    expect(await codeFrom(() => synod.as(secret))).toBe("unauthorized");
    synod.store.skip(3_660_000);
    synod.store.endsLeases = true;
    await codeFrom(() => synod.as(secret));
    expect(synod.keys).toEqual(before);
  });

  it("follows the rules of its trust, and ends when the trust is changed or revoked", async () => {
    const { synod, token, trust, sign, exchange } = await trusting();
    const change = async (given: object) =>
      changeToken(synod.root, token.id, settingsWith({ name: token.name, trust, ...given }), always);
    const first = await exchange(await sign());
    const rules = [{ ...readsKeys, name: "a" }];
    await change({ rules });
    expect((await synod.as(first.secret)).principal.rules).toEqual(rules);
    await change({ trust: { ...trust, claims: { repository_id: ["43"] } } });
    expect(await codeFrom(() => synod.as(first.secret))).toBe("unauthorized");
    expect(await codeFrom(async () => exchange(await sign()))).toBe("unauthorized");
    const second = await exchange(await sign({ repository_id: 43 }));
    await revokeToken(synod.root, token.id, always);
    expect(await codeFrom(() => synod.as(second.secret))).toBe("unauthorized");
    expect(synod.keys.filter((key) => key.startsWith("i"))).toEqual([]);
  });

  it("stays ended when its trust is set back, or is renewed after its expiry", async () => {
    const { synod, token, trust, sign, exchange } = await trusting();
    const change = async (given: object) =>
      changeToken(synod.root, token.id, settingsWith({ name: token.name, trust, ...given }), always);
    const first = await exchange(await sign());
    await change({ trust: { ...trust, audience: "other" } });
    await change({});
    expect(await codeFrom(() => synod.as(first.secret))).toBe("unauthorized");
    const second = await exchange(await sign());
    await change({ expires: synod.store.now + 1000 });
    await synod.as(second.secret);
    synod.store.skip(1000);
    await change({});
    expect(await codeFrom(() => synod.as(second.secret))).toBe("unauthorized");
  });

  it("ends when its trust is rotated, which needs no overlap", async () => {
    const { synod, token, sign, exchange } = await trusting();
    const first = await exchange(await sign());
    const rotation = { replace: false, format: "synod" } as const;
    expect((await rotateToken(synod.root, token.id, rotation, always)).secret).toBeNull();
    const second = await exchange(await sign());
    expect(await codeFrom(() => synod.as(first.secret))).toBe("unauthorized");
    await synod.as(second.secret);
    // The stored form: a secret has its token's trust as JSON text, and so has the index.
    const records = new Map(synod.entries.map(([key, text]) => [key, JSON.parse(text) as SecretRecord & TokenRecord]));
    const textIn = (key: string): string => JSON.stringify(records.get(key)?.trust);
    const texts = [first, second].map(
      async ({ secret }) => records.get(`h${await digestOf(secret)}`)?.exchanged?.trust,
    );
    const present = textIn(`t${token.id}`);
    expect((await Promise.all(texts)).map((text) => text === present)).toEqual([false, true]);
    expect(textIn(synod.keys.find((key) => key.startsWith("i")) ?? "")).toBe(present);
  });

  it.each(["expiry", "revocation"])("[Z13] is no guess after its %s, so valid logins go on", async (end) => {
    const { synod, token, sign, exchange } = await trusting();
    const [jwt, valid, secrets] = [await sign(), await synod.create(), [] as string[]];
    for (let n = 0; n < 40; n += 1)
      secrets.push((await exchange(jwt, { ttl: 5, format: n % 2 ? "uuid" : "synod" })).secret);
    if (end === "revocation") await revokeToken(synod.root, token.id, always);
    synod.store.skip(600_000);
    synod.store.endsLeases = true;
    await synod.create();
    const gateway = synod.gateway();
    for (const secret of secrets) expect(await codeFrom(() => synod.as(secret, gateway))).toBe("unauthorized");
    expect((await synod.as(valid.secret, gateway)).principal.id).toBe(valid.id);
  });

  it("passes its own end on to the tokens that it creates", async () => {
    const rules = [readsKeys, { ns: "shop", on: "tokens", may: ["write"] } as const];
    const { synod, sign, exchange } = await trusting({}, { rules });
    const { secret, ends } = await exchange(await sign());
    const creator = await synod.as(secret);
    const settings = settingsIn(
      { rules: [{ ...readsKeys, may: ["read"] }] },
      synod.store.now,
      limitsOf(creator.principal),
    );
    expect((await synod.create(settings, creator)).expires).toBe(ends);
  });

  it("[Z34] revokes only itself, and needs no permission for that", async () => {
    const { synod, sign, exchange } = await trusting();
    const [first, second] = [await exchange(await sign()), await exchange(await sign())];
    await revokeSelf(await synod.as(first.secret));
    expect(await codeFrom(() => synod.as(first.secret))).toBe("unauthorized");
    expect((await synod.as(second.secret)).principal.root).toBe(false);
  });

  it("[Z34] does not revoke itself if its trust is shared", async () => {
    const { synod, sign, exchange } = await trusting({}, { shared: true });
    const { secret } = await exchange(await sign());
    expect(await codeFrom(async () => revokeSelf(await synod.as(secret)))).toBe("forbidden");
    expect((await synod.as(secret)).principal.subject).toBe("repo:shop");
  });

  it("does not outlive its trust, which then exchanges nothing", async () => {
    const expires = new Deployment().store.now + 1000;
    const { synod, sign, exchange } = await trusting({}, { expires });
    expect((await exchange(await sign())).ends).toBe(expires);
    synod.store.skip(1000);
    expect((await problemFrom(async () => exchange(await sign()))).message).toContain("has expired");
  });

  it("is issued only to the addresses of its trust", async () => {
    const { sign, exchange } = await trusting({}, { addresses: ["203.0.113.0/24"] });
    expect(await codeFrom(async () => exchange(await sign()))).toBe("forbidden");
  });

  it("is issued 200 times at once, and then twice a second", async () => {
    const { synod, sign, exchange } = await trusting();
    const jwt = await sign();
    for (let n = 0; n < 200; n += 1) await exchange(jwt);
    expect(await codeFrom(() => exchange(jwt))).toBe("rate-limited");
    synod.store.skip(500);
    await exchange(jwt);
    expect(issuer.requests).toEqual(["/.well-known/openid-configuration", "/keys"]);
  });
});

describe("[Z17] a JWT", () => {
  const now = new Deployment().store.now / 1000;

  it.each([
    [{ ref: "refs/tags/v1" }, "repo:shop"],
    [{ aud: ["other", "synod"], ref: ["x", "refs/heads/main"] }, "repo:shop"],
    [{ exp: now - 59, nbf: now + 60, email: "a@example.com" }, "a@example.com"],
    [{ sub: "", common_name: "service.access" }, "service.access"],
  ])("with %j is accepted as %s", async (more, subject) => {
    const { sign, exchange } = await trusting();
    expect(await exchange(await sign(more))).toMatchObject({ subject });
  });

  it.each([
    { aud: "synod2" },
    { aud: undefined },
    { iss: "https://other.example" },
    { iss: { toString: 1 } },
    { iss: [issuer.url] },
    { iss: undefined },
    { aud: [{ toString: 1 }] },
    { exp: { valueOf: 1 } },
    { repository_id: "421" },
    { repository_id: undefined },
    { repository_id: { toString: "42" } },
    { ref: "refs/heads/main2" },
    { ref: "x/refs/tags/v1" },
    { exp: now - 60 },
    { exp: undefined },
    { nbf: now + 61 },
  ])("with %j is refused", async (more) => {
    const { synod, sign, exchange } = await trusting();
    const before = synod.keys;
    expect([await codeFrom(async () => exchange(await sign(more))), synod.keys]).toEqual(["unauthorized", before]);
  });

  it("needs the issuer's signature", async () => {
    const { exchange } = await trusting();
    const payload = { ...fitting, iss: issuer.url, exp: now + 300 };
    const { privateKey } = await generateKeyPair("RS256");
    const publicText = new TextEncoder().encode(await exportSPKI(issuer.publicKey));
    const wrong = [
      await new SignJWT(payload).setProtectedHeader({ alg: "RS256", kid: issuer.keyId }).sign(privateKey),
      await new SignJWT(payload).setProtectedHeader({ alg: "HS256", kid: issuer.keyId }).sign(publicText),
      new UnsecuredJWT(payload).encode(),
      "no.jwt",
    ];
    for (const jwt of wrong) expect(await codeFrom(() => exchange(jwt))).toBe("unauthorized");
  });

  it("that fits two trusts needs the name of one", async () => {
    const { synod, token, trust, sign, exchange } = await trusting();
    await synod.create({ name: "second", trust });
    const jwt = await sign();
    expect(await codeFrom(() => exchange(jwt))).toBe("invalid-body");
    expect((await exchange(jwt, { name: token.name })).token.id).toBe(token.id);
    expect(await codeFrom(() => exchange(jwt, { name: "third" }))).toBe("unauthorized");
  });

  it("fits a trust beyond the first page of large ones", async () => {
    const { synod, trust, sign, exchange } = await trusting();
    const filler = Array.from({ length: 100 }, (_, n) => `${n}`.padEnd(512, "x"));
    const tokens = [];
    for (let n = 0; n < 40; n += 1) {
      tokens.push(
        await synod.create({ trust: { ...trust, claims: { team: [`${n}`], sub: [...filler, "repo:shop"] } } }),
      );
    }
    const ids = tokens.map(({ id }) => id);
    const last = ids.toSorted().at(-1) ?? "";
    expect((await exchange(await sign({ team: ids.indexOf(last), ref: "none" }))).token.id).toBe(last);
  });

  it("[Z13] that has expired is refused without a read, and does not count", async () => {
    const { synod, sign, exchange } = await trusting();
    const [expired, { calls }] = [await sign({ exp: now - 90 }), synod];
    for (let n = 0; n < 40; n += 1)
      expect((await problemFrom(() => exchange(expired))).message).toContain("expired 90 s");
    expect(synod.calls).toBe(calls);
    await exchange(await sign());
  });

  it("[Z13] that is refused counts against its address", async () => {
    const { sign, exchange } = await trusting();
    for (let n = 0; n < 30; n += 1) expect(await codeFrom(() => exchange("no.jwt"))).toBe("unauthorized");
    expect(await codeFrom(async () => exchange(await sign()))).toBe("rate-limited");
  });
});

describe("the keys of an issuer", () => {
  it("are fetched again for an unknown key after 10 s, and in any case after 10 minutes", async () => {
    const { synod, sign, exchange } = await trusting({ jwksUrl: `${issuer.url}/keys` });
    await exchange(await sign());
    issuer.keyId = "next";
    synod.store.skip(9999);
    const early = await sign();
    for (let n = 0; n < 40; n += 1) {
      const expected = { code: "issuer-unavailable", options: { headers: { "retry-after": "1" } } };
      expect(await problemFrom(() => exchange(early))).toMatchObject(expected);
    }
    synod.store.skip(1);
    await exchange(await sign());
    synod.store.skip(599_999);
    await exchange(await sign());
    expect(issuer.requests).toEqual(["/keys", "/keys"]);
    synod.store.skip(1);
    issuer.status = 500;
    expect(await problemFrom(async () => exchange(await sign()))).toMatchObject({
      code: "issuer-unavailable",
      message: expect.stringContaining("/keys responded with 500") as string,
      options: { headers: { "retry-after": "10" } },
    });
  });

  it.each([
    [{ issuer: "https://other.example" }, "names another issuer"],
    [{ jwks_uri: "ftp://127.0.0.1/keys" }, "has no jwks_uri"],
    [{ padding: "x".repeat(128 * 1024) }, "at most 131072 bytes"],
  ])("are not taken from a wrong discovery document (%#)", async (changed, message) => {
    const { sign, exchange } = await trusting();
    issuer.discovery = changed;
    expect((await problemFrom(async () => exchange(await sign()))).message).toContain(message);
    expect(issuer.requests).toHaveLength(1);
  });

  it("are fetched once for 100 concurrent exchanges", async () => {
    const { sign, exchange } = await trusting();
    const jwt = await sign();
    await Promise.all(Array.from({ length: 100 }, async () => exchange(jwt)));
    expect(issuer.requests).toEqual(["/.well-known/openid-configuration", "/keys"]);
  });

  it("are kept when a later fetch fails", async () => {
    const { synod, sign, exchange } = await trusting();
    const jwt = await sign();
    await exchange(jwt);
    synod.store.skip(10_000);
    Object.assign(issuer, { keyId: "next", status: 500 });
    expect(await codeFrom(async () => exchange(await sign()))).toBe("issuer-unavailable");
    expect(await exchange(jwt)).toMatchObject({ subject: "repo:shop" });
  });

  it("refuse a JWT for good only if a new fetch lacks its key", async () => {
    const { sign, exchange } = await trusting();
    issuer.keyId = "never published";
    const jwt = await sign();
    issuer.reset();
    expect(await codeFrom(() => exchange(jwt))).toBe("unauthorized");
  });

  it("are fetched by another request if the platform has ended the one that fetches", async () => {
    const { synod, gateway, sign, exchange } = await trusting();
    const began = Promise.withResolvers<void>();
    const ended = vi.spyOn(globalThis, "fetch").mockImplementationOnce(async () => {
      began.resolve();
      return new Promise<never>(() => undefined);
    });
    onTestFinished(() => ended.mockRestore());
    const jwt = await sign();
    void exchange(jwt);
    await began.promise;
    const waiting = { ...synod.gateway(), memory: gateway.memory };
    expect(await codeFrom(() => exchangeJwt(waiting, jwt, { ttl: 60, format: "synod" }))).toBe("issuer-unavailable");
    synod.store.skip(10_000);
    expect(await exchange(jwt)).toMatchObject({ subject: "repo:shop" });
  });

  it("are at a fixed path for Cloudflare Access", async () => {
    const iss = "https://team.cloudflareaccess.com";
    const { sign, exchange } = await trusting({ issuer: iss, claims: {} });
    const real = fetch;
    const redirected = vi
      .spyOn(globalThis, "fetch")
      .mockImplementation(async (_, init) => real(`${issuer.url}/keys`, init));
    onTestFinished(() => redirected.mockRestore());
    await exchange(await sign({ iss }));
    expect(redirected.mock.calls.map(([url]) => url)).toEqual([`${iss}/cdn-cgi/access/certs`]);
  });
});
