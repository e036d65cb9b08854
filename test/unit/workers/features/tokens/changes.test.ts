/** Creating, changing, rotating and revoking API tokens, by root and by a token with `tokens:write`. */
import { createHash } from "node:crypto";
import { beforeEach, describe, expect, it } from "vitest";
import type { Rule } from "../../../../../src/tokens/rules.ts";
import type { TokenSettings } from "../../../../../src/tokens/token-record.ts";
import { addNamespace } from "../../../../../workers/features/tokens/namespaces.ts";
import * as changes from "../../../../../workers/features/tokens/changes.ts";
import { digestAtOnce } from "../../../../support/gateway/http.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { always, codeFrom, Deployment, problemFrom, readsKeys, settingsWith, writesTokens } from "./deployment.ts";

beforeEach(digestAtOnce);

const trust = { issuer: "https://issuer.example", audience: "synod", claims: { sub: ["a"] } };

it("[Z10] a secret is stored only as its SHA-256, and a revocation leaves only the token's number", async () => {
  const synod = new Deployment();
  const { id, name, number, secret } = await synod.create();
  const digest = createHash("sha256").update(secret).digest("hex");
  expect(synod.keys).toEqual([`h${digest}`, `m${name}`, `n${number}`, `t${id}`]);
  expect(JSON.stringify(synod.entries)).not.toContain(secret.slice(19, 51));
  await changes.revokeToken(synod.root, name, always);
  expect(synod.entries).toEqual([[`n${number}`, JSON.stringify({ id, name })]]);
  expect(await codeFrom(() => changes.revokeToken(synod.root, id, always))).toBe("token-not-found");
  expect((await synod.create({ name })).id).not.toBe(id);
});

it("[Z10] the number of a revoked token is not used again", async () => {
  const synod = new Deployment();
  const { id, number } = await synod.create();
  await changes.revokeToken(synod.root, id, always);
  // The thirteenth draw of a creation is its number.
  let draws = 0;
  const next = (): number => ((draws += 1) === 13 ? (number - 0.5) / (2 ** 20 - 1) : synod.root.random.next());
  const writes = (): number => synod.store.asked.filter(({ type }) => type === "write").length;
  const before = writes();
  expect((await synod.create({}, { ...synod.root, random: { next } })).number).not.toBe(number);
  expect(writes()).toBe(before + 2);
});

it("a creation whose reply from the replica is lost is applied once, and returns its secret", async () => {
  const synod = new Deployment();
  let writes = 0;
  synod.store.before = ({ type }) => (type === "write" && (writes += 1) === 1 ? "answer lost" : "answered");
  const { id, secret } = await synod.create();
  expect([(await synod.as(secret)).principal.id, synod.keys.length]).toEqual([id, 4]);
});

it("of two creations with one name, one is refused", async () => {
  const synod = new Deployment();
  synod.delayMs = 100;
  const results = await Promise.allSettled([synod.create({ name: "a" }), synod.create({ name: "a" })]);
  expect(results.filter(({ status }) => status === "rejected")).toMatchObject([{ reason: { code: "token-exists" } }]);
  expect(synod.keys).toHaveLength(4);
});

describe("a change", () => {
  it("keeps the secret and its last use, and honours If-Match", async () => {
    const synod = new Deployment();
    const { id, name, secret, revision: modRevision } = await synod.create();
    await synod.as(secret);
    const used = synod.entries[0];
    const change = async () =>
      changes.changeToken(synod.root, id, settingsWith({ name, rate: 5 }), { type: "unchanged-since", modRevision });
    const { revision } = await change();
    expect(synod.entries[0]).toEqual(used);
    expect(await problemFrom(change)).toMatchObject({
      code: "precondition-failed",
      options: { extra: { modRevision: revision } },
    });
    expect((await synod.as(secret)).principal).toMatchObject({ credential: { token: { rate: 5 } } });
  });

  it.each([{ name: "other" }, { trust }])("cannot have %j", async (given) => {
    const synod = new Deployment();
    const { id, name } = await synod.create();
    const settings = settingsWith({ name, ...given });
    expect(await codeFrom(() => changes.changeToken(synod.root, id, settings, always))).toBe("invalid-body");
  });

  it("does not restore a token that was revoked between its read and its write", async () => {
    const synod = new Deployment();
    const { id, name } = await synod.create();
    synod.delayMs = 1000;
    const changing = codeFrom(() => changes.changeToken(synod.root, id, settingsWith({ name }), always));
    await synod.store.pass(500);
    synod.delayMs = 0;
    await changes.revokeToken(synod.root, id, always);
    expect(await changing).toBe("token-not-found");
  });
});

describe("a rotation", () => {
  async function rotating() {
    const synod = new Deployment();
    const { id, secret: first } = await synod.create();
    const rotate = async (overlap: number | undefined, replace = false): Promise<string> =>
      (await changes.rotateToken(synod.root, id, { overlap, replace, format: "synod" }, always)).secret ?? "";
    const work = async (...secrets: string[]): Promise<boolean[]> =>
      Promise.all(
        secrets.map(async (secret) =>
          synod.as(secret).then(
            () => true,
            () => false,
          ),
        ),
      );
    return { synod, first, rotate, work };
  }

  it("keeps the first secret for the overlap, and refuses a third until then", async () => {
    const { synod, first, rotate, work } = await rotating();
    const second = await rotate(60);
    synod.store.skip(59_999);
    expect(await work(first, second)).toEqual([true, true]);
    expect(await codeFrom(() => rotate(60))).toBe("rotation-conflict");
    synod.store.skip(1);
    expect(await work(first, second)).toEqual([false, true]);
    const third = await rotate(60);
    expect(await work(first, second, third)).toEqual([false, true, true]);
    expect(synod.keys.filter((key) => key.startsWith("h"))).toHaveLength(2);
  });

  it("with replace discards a lost secret, and does not extend the overlap", async () => {
    const { synod, first, rotate, work } = await rotating();
    const lost = await rotate(60, true);
    const third = await rotate(600, true);
    expect(await work(first, lost, third)).toEqual([true, false, true]);
    synod.store.skip(60_000);
    expect(await work(first, third)).toEqual([false, true]);
  });

  it("with replace shortens the overlap", async () => {
    const { synod, first, rotate, work } = await rotating();
    await rotate(600);
    const third = await rotate(60, true);
    synod.store.skip(60_000);
    expect(await work(first, third)).toEqual([false, true]);
  });

  it("is refused unless it states its overlap", async () => {
    const { synod, rotate } = await rotating();
    const before = synod.entries;
    const { code, message } = await problemFrom(() => rotate(undefined));
    expect([code, message, synod.entries]).toEqual(["invalid-body", expect.stringContaining("0 after a leak"), before]);
  });

  it("with an overlap of 0 ends all other secrets", async () => {
    const { first, rotate, work } = await rotating();
    const [second, third] = [await rotate(60), await rotate(0)];
    expect(await work(first, second, third)).toEqual([false, false, true]);
  });
});

it("[Z34] a token revokes itself only with tokens:write in each namespace of its rules, and root cannot", async () => {
  const synod = new Deployment();
  for (const rules of [[readsKeys], [readsKeys, { ...writesTokens, ns: "other" }]]) {
    const holder = await synod.as((await synod.create({ rules })).secret);
    const before = synod.entries;
    expect([await codeFrom(() => changes.revokeSelf(holder)), synod.entries]).toEqual(["forbidden", before]);
  }
  const { secret } = await synod.create({ rules: [readsKeys, writesTokens] });
  await changes.revokeSelf(await synod.as(secret));
  expect(await codeFrom(() => synod.as(secret))).toBe("unauthorized");
  expect(await codeFrom(() => changes.revokeSelf(synod.root))).toBe("token-not-found");
});

describe("[Z16] a token with tokens:write", () => {
  const orders: Rule = { ...readsKeys, prefix: "orders/" };
  const expires = new Deployment().store.now + 86_400_000;
  const inside = { rules: [orders], expires, addresses: ["192.0.2.0/24"], rate: 10, maxBytes: 100 };
  const rules: readonly Rule[] = [
    orders,
    { ns: "shop", on: "tokens", may: ["write"] },
    { ns: "team-*", on: "tokens", may: ["write"] },
    { ns: "team-*", on: "keys", may: ["read"] },
    { ns: "billing", on: "keys", may: ["read"] },
  ];

  const managing = { ...inside, rules: rules.slice(0, 2) };

  async function delegated() {
    const synod = new Deployment();
    const token = await synod.create({ ...inside, rules });
    return { synod, token, admin: await synod.as(token.secret) };
  }

  it.each<Partial<TokenSettings>>([
    {},
    { addresses: ["192.0.2.128/25"] },
    { rules: [{ ...readsKeys, ns: "team-a*" }] },
  ])("creates and manages a token inside its own: %j", async (given) => {
    const { synod, token, admin } = await delegated();
    const { id, name, createdBy } = await synod.create({ ...inside, ...given }, admin);
    expect(createdBy).toBe(token.id);
    await changes.changeToken(admin, id, settingsWith({ ...inside, name, rate: 1 }), always);
    await changes.revokeToken(admin, id, always);
  });

  it.each<[Partial<TokenSettings>, string]>([
    [{ rules: [orders, readsKeys] }, "its rules do not cover"],
    [{ rules: [{ ...orders, may: ["write"] }] }, "its rules do not cover"],
    [{ rules: [{ ...readsKeys, ns: "team-new" }] }, "its rules do not cover"],
    [{ expires: expires + 1 }, "expires must not be after"],
    [{ expires: null }, "expires must not be after"],
    [{ addresses: [] }, "addresses must lie inside"],
    [{ addresses: ["192.0.2.0/23"] }, "addresses must lie inside"],
    [{ addresses: ["192.0.2.1/32", "::/0"] }, "addresses must lie inside"],
    [{ rate: 11 }, "rate must be at most 10"],
    [{ rate: null }, "rate must be at most 10"],
    [{ maxBytes: 101 }, "maxBytes must be at most 100"],
    [{ maxBytes: null }, "maxBytes must be at most 100"],
    [{ trust }, "only root"],
  ])("neither creates, changes nor rotates one with %j", async (given, message) => {
    const { synod, admin } = await delegated();
    const beyond = { ...inside, ...given };
    const [own, foreign] = [await synod.create(inside, admin), await synod.create(beyond)];
    const attempts = [
      () => synod.create(beyond, admin),
      () => changes.changeToken(admin, foreign.id, settingsWith({ ...inside, name: foreign.name }), always),
      () => changes.rotateToken(admin, foreign.id, { overlap: 0, replace: false, format: "synod" }, always),
      ...("rules" in given || "trust" in given ? [() => changes.revokeToken(admin, foreign.id, always)] : []),
      ...("trust" in given
        ? []
        : [() => changes.changeToken(admin, own.id, settingsWith({ ...beyond, name: own.name }), always)]),
    ];
    for (const attempt of attempts) {
      expect(await problemFrom(attempt)).toMatchObject({
        code: "forbidden",
        message: expect.stringContaining(message) as string,
      });
    }
  });

  it("names the rotation if its old secret ends too early, and goes on with the new one", async () => {
    const { synod, token, admin } = await delegated();
    const rotation = { overlap: 60, replace: true, format: "synod" } as const;
    const child = await synod.create(inside, admin);
    const { secret } = await changes.rotateToken(synod.root, token.id, rotation, always);
    for (const attempt of [
      () => synod.create(inside, admin),
      () => changes.rotateToken(admin, child.id, rotation, always),
    ])
      expect((await problemFrom(attempt)).message).toMatch(/was rotated, and its old secret.*Use the new secret/);
    expect((await problemFrom(() => synod.create({ ...inside, expires: null }, admin))).message).toContain("exceeds");
    await synod.create(inside, await synod.as(secret ?? ""));
  });

  it("revokes one whose limits exceed its own", async () => {
    const { synod, admin } = await delegated();
    const { id } = await synod.create({ rules: [orders] });
    expect((await changes.revokeToken(admin, id, always)).token.id).toBe(id);
  });

  it.each<Partial<TokenSettings>>([{ rate: 1 }, { rules: [{ ...orders, prefix: "orders/a" }, ...rules.slice(1)] }])(
    "narrows and revokes its own tokens after root has narrowed it to %j, but does not rotate them",
    async (given) => {
      const { synod, token, admin } = await delegated();
      const [first, second] = [await synod.create(inside, admin), await synod.create(inside, admin)];
      await changes.changeToken(
        synod.root,
        token.id,
        settingsWith({ ...inside, rules, name: token.name, ...given }),
        always,
      );
      const rotation = { overlap: 0, replace: false, format: "synod" } as const;
      expect(await codeFrom(() => changes.rotateToken(admin, first.id, rotation, always))).toBe("forbidden");
      const change = async (to: object) =>
        changes.changeToken(admin, first.id, settingsWith({ ...inside, name: first.name, ...to }), always);
      expect(await codeFrom(() => change({}))).toBe("forbidden");
      await change({ rate: 1, rules: [{ ...orders, prefix: "orders/a" }] });
      await changes.revokeToken(admin, second.id, always);
    },
  );

  it("passes on a namespace of its pattern once that exists", async () => {
    const { synod, admin } = await delegated();
    await addNamespace(synod.root, "team-new");
    expect((await synod.create({ ...inside, rules: [{ ...readsKeys, ns: "team-new" }] }, admin)).secret).not.toBe("");
  });

  it("needs the verb in every namespace of the other token", async () => {
    const { synod, admin } = await delegated();
    const both = { ...inside, rules: [orders, { ...readsKeys, ns: "billing" }] };
    expect((await problemFrom(() => synod.create(both, admin))).message).toContain(
      "lacks tokens:write in the namespace billing",
    );
    const { id } = await synod.create(both);
    expect(await codeFrom(() => changes.revokeToken(admin, id, always))).toBe("token-not-found");
  });

  it("is named by each secret that is obtained through it, until root replaces that secret", async () => {
    const { synod, token, admin } = await delegated();
    const child = await synod.create(managing, admin);
    const peer = await synod.create(inside);
    const rotate = async (by: RequestContext, id: string, overlap: number) => {
      const changed = await changes.rotateToken(by, id, { overlap, replace: false, format: "synod" }, always);
      return { secret: changed.secret ?? "", chains: changed.token.secrets.map(({ issuedBy }) => issuedBy) };
    };
    const asChild = await synod.as(child.secret);
    expect((await rotate(asChild, peer.id, 60)).chains).toEqual([[], [token.id, child.id]]);
    const again = await rotate(await synod.as((await rotate(asChild, child.id, 0)).secret), child.id, 0);
    expect(again.chains).toEqual([[token.id, child.id]]);
    const clean = await rotate(synod.root, child.id, 60);
    expect(clean.chains).toEqual([[token.id, child.id], []]);
    const { secrets } = await synod.create(inside, await synod.as(clean.secret));
    expect(secrets).toMatchObject([{ issuedBy: [child.id] }]);
  });

  it("passes its permissions on through at most 16 tokens", async () => {
    const { synod, admin } = await delegated();
    let last = admin;
    for (let n = 0; n < 16; n += 1) last = await synod.as((await synod.create(managing, last)).secret);
    expect((await problemFrom(() => synod.create(inside, last))).message).toContain("at most 16 tokens");
  });

  it("creates nothing that outlives the rotated secret that it sent", async () => {
    const { synod, token, admin } = await delegated();
    await changes.rotateToken(synod.root, token.id, { overlap: 60, replace: false, format: "synod" }, always);
    expect(await codeFrom(() => synod.create(inside, admin))).toBe("forbidden");
    expect((await synod.create({ ...inside, expires: synod.store.now + 60_000 }, admin)).secret).not.toBe("");
  });

  it("cannot undo its own narrowing while a gateway still has the old record", async () => {
    const { synod, token, admin } = await delegated();
    const { id, name } = token;
    await changes.changeToken(synod.root, id, settingsWith({ ...inside, name, rules: rules.slice(1, 2) }), always);
    const restored = settingsWith({ ...inside, name, rules: rules.slice(0, 2) });
    expect(await codeFrom(() => changes.changeToken(admin, id, restored, always))).toBe("forbidden");
  });

  it("creates nothing if it is revoked between its read and its write", async () => {
    const { synod, token, admin } = await delegated();
    synod.delayMs = 1000;
    const creating = codeFrom(() => synod.create(inside, admin));
    await synod.store.pass(500);
    synod.delayMs = 0;
    await changes.revokeToken(synod.root, token.id, always);
    expect([await creating, synod.keys.length]).toEqual(["unauthorized", 1]);
  });
});
