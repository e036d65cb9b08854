/** An API token whose stored record has the mark `shared`: what its holders cannot do, and what keeps its mark. */
import { beforeEach, expect, it } from "vitest";
import type { Rule } from "../../../../../src/tokens/rules.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import * as changes from "../../../../../workers/features/tokens/changes.ts";
import { limitsOf } from "../../../../../workers/features/tokens/delegation.ts";
import { settingsIn } from "../../../../../workers/features/tokens/routes/token-json.ts";
import { digestAtOnce } from "../../../../support/gateway/http.ts";
import { always, codeFrom, Deployment, problemFrom, readsKeys } from "./deployment.ts";

beforeEach(digestAtOnce);

const rules: readonly Rule[] = [readsKeys, { ns: "shop", on: "tokens", may: ["read", "write"] }];
const rotation = { overlap: 0, replace: false, format: "synod" } as const;

/** Changes a token as `PUT /tokens/{id}` does. */
async function change(by: RequestContext, id: string): Promise<changes.Changed> {
  const settings = settingsIn({ rules: [{ ...readsKeys, may: ["read"] }] }, by.clock(), limitsOf(by.principal));
  return changes.changeToken(by, id, settings, always);
}

interface Scene {
  readonly synod: Deployment;
  readonly holder: RequestContext;
  readonly own: string;
  readonly other: string;
}

async function setUp(shared: true | undefined): Promise<Scene> {
  const synod = new Deployment();
  const { id, secret } = await synod.create({ rules, shared });
  const other = await synod.create();
  return { synod, holder: await synod.as(secret), own: id, other: other.id };
}

it.each<[string, (scene: Scene) => Promise<unknown>]>([
  ["revoke itself as self", ({ holder }) => changes.revokeSelf(holder)],
  ["revoke itself by its id", ({ holder, own }) => changes.revokeToken(holder, own, always)],
  ["rotate itself", ({ holder, own }) => changes.rotateToken(holder, own, rotation, always)],
  ["change itself", ({ holder, own }) => change(holder, own)],
  ["create a token", ({ synod, holder }) => synod.create({ rules }, holder)],
  ["change another token", ({ holder, other }) => change(holder, other)],
  ["rotate another token", ({ holder, other }) => changes.rotateToken(holder, other, rotation, always)],
  ["revoke another token", ({ holder, other }) => changes.revokeToken(holder, other, always)],
])("[Z34] a token with tokens:write can %s only if it is not shared", async (_, attempt) => {
  await attempt(await setUp(undefined));
  const scene = await setUp(true);
  const before = scene.synod.entries;
  const { code, message } = await problemFrom(() => attempt(scene));
  expect(code).toBe("forbidden");
  expect(message).toContain("the token t1 is shared");
  expect(scene.synod.entries).toEqual(before);
});

it("[Z34] a rotation and a change keep the mark", async () => {
  const { synod, own } = await setUp(true);
  const { secret } = await changes.rotateToken(synod.root, own, rotation, always);
  await change(synod.root, own);
  const holder = await synod.as(secret ?? "");
  expect((await problemFrom(() => changes.revokeSelf(holder))).message).toContain("is shared");
});

it("another token with tokens:write revokes a shared token", async () => {
  const { synod, holder } = await setUp(undefined);
  const { id, secret } = await synod.create({ shared: true }, holder);
  await changes.revokeToken(holder, id, always);
  expect(await codeFrom(() => synod.as(secret))).toBe("unauthorized");
});
