/** Trusts at issuers that strangers share, and changes that widen a trust. No test here contacts an issuer. */
import { describe, expect, it, onTestFinished } from "vitest";
import { messagesOf } from "../../../../../src/support/text/warnings.ts";
import type { TokenRecord, Trust } from "../../../../../src/tokens/token-record.ts";
import { systemKey } from "../../../../../src/store/shared/key-space.ts";
import type { ByteString } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { trustWarnings } from "../../../../../workers/features/status/routes/trusts.ts";
import { changeToken, revokeToken, rotateToken } from "../../../../../workers/features/tokens/changes.ts";
import { trustsOf } from "../../../../../workers/features/tokens/trusts.ts";
import { changeRecords, putRecord } from "../../../../../workers/replica-client/system.ts";
import { always, codeFrom, Deployment, problemFrom, settingsWith } from "./deployment.ts";

const github = "https://token.actions.githubusercontent.com";

/** @param claims such as `a=1|2 b=3`. */
function trustOf(issuer: string, claims: string): Trust {
  const pairs = claims.split(" ").map((pair) => pair.split("="));
  const entries = pairs.map(([claim = "", values = ""]) => [claim, values.split("|")] as const);
  return { issuer, audience: "synod", claims: Object.fromEntries(entries) };
}

describe("[Z17] a new trust", () => {
  it.each([
    [github, "ref=refs/heads/main"],
    [`${github}/`, "environment=production workflow=deploy"],
    [github, "sub=repo:*"],
    [github, "sub=repo:acme*"],
    [github, "sub=environment:production"],
    [github, "sub=repo:acme/*|repo:*"],
    [github, "sub=repository_owner:acme*"],
    [github, "repository=acme*"],
    [github, "repository_id=4*"],
    [github, "repository_owner=* ref=refs/heads/main"],
    [github, "job_workflow_ref=acme/shared/.github/workflows/deploy.yml@refs/heads/main"],
    ["https://gitlab.com", "ref=main ref_protected=true"],
    ["https://gitlab.com", "sub=project_path:acme*"],
    ["https://accounts.google.com", "email_verified=true"],
    ["https://accounts.google.com", "email=deploy@*"],
    ["https://agent.buildkite.com", "pipeline_slug=deploy"],
    ["https://app.terraform.io", "terraform_workspace_name=production"],
  ])("of %s with %s is refused, unless it is meant for any owner", async (issuer, claims) => {
    const [synod, trust] = [new Deployment(), trustOf(issuer, claims)];
    const { code, message } = await problemFrom(() => synod.create({ trust }));
    expect([code, message, synod.keys]).toEqual(["invalid-body", expect.stringContaining("--any-owner"), []]);
    await synod.create({ trust: { ...trust, anyOwner: true } });
    expect(messagesOf(await trustWarnings(synod.root))).toEqual([]);
  });

  it.each([
    [github, "repository_id=1|2 ref=refs/tags/*"],
    [github, "repository_owner=acme"],
    [github, "repository=acme/*"],
    [github, "sub=repo:acme/*|repo:acme@12/shop@34:ref:refs/heads/main"],
    [github, "sub=repository_owner_id:1:*"],
    [`${github}/an-enterprise`, "ref=refs/heads/main"],
    ["https://gitlab.com", "sub=project_path:acme/shop:*"],
    ["https://gitlab.com", "namespace_id=7"],
    ["https://gitlab.example", "ref=main"],
    ["https://accounts.google.com", "hd=example.com"],
    ["https://agent.buildkite.com", "sub=organization:acme:*"],
    ["https://app.terraform.io", "terraform_organization_name=acme"],
  ])("of %s with %s is accepted", async (issuer, claims) => {
    const synod = new Deployment();
    await synod.create({ trust: trustOf(issuer, claims) });
    expect(messagesOf(await trustWarnings(synod.root))).toEqual([]);
  });
});

async function stored(trust: Trust) {
  const synod = new Deployment();
  const token: TokenRecord = {
    ...settingsWith({ name: "ci", trust }),
    ...{ id: "7kf2m9qd4xw1", number: 7, secrets: [], created: 0, createdBy: "root" },
  };
  const { id, name } = token;
  // A stored trust may name any claim.
  const steps = [
    putRecord(systemKey("token", id), token),
    putRecord(systemKey("name", name), id),
    putRecord(`${await trustsOf(trust.issuer)}${id}` as ByteString, { id, name, trust }),
  ];
  await changeRecords(synod.root, [], steps);
  const change = async (next: Trust) =>
    changeToken(synod.root, id, settingsWith({ name, trust: next, rate: 5 }), always);
  return { synod, change };
}

it("a stored trust without an owner is reported to root, and can be changed unless that widens it", async () => {
  const { synod, change } = await stored(trustOf(github, "ref=refs/heads/*"));
  expect(messagesOf(await trustWarnings(synod.root))).toEqual([
    expect.stringContaining("strangers can use the trust ci"),
  ]);
  expect(messagesOf(await trustWarnings(await synod.as((await synod.create()).secret)))).toEqual([]);
  await change(trustOf(github, "ref=refs/heads/*"));
  await change(trustOf(github, "ref=refs/heads/main"));
  await rotateToken(synod.root, "ci", { overlap: 0, replace: false, format: "synod" }, always);
  expect(await codeFrom(() => change(trustOf(github, "ref=refs/heads/*")))).toBe("invalid-body");
  synod.majority = "silent";
  expect(messagesOf(await trustWarnings(synod.root))).toHaveLength(1);
  synod.majority = "answers";
  await change(trustOf(github, "ref=refs/heads/main repository_id=1"));
  expect(messagesOf(await trustWarnings(synod.root))).toEqual([]);
  expect(await codeFrom(() => change(trustOf(github, "ref=refs/heads/main")))).toBe("invalid-body");
  await revokeToken(synod.root, "ci", always);
});

const own = "https://issuer.example";

it("refuses a new value with a * before its end, which would match no JWT", async () => {
  const trust = trustOf(github, "sub=repo:acme/*:ref:main");
  expect((await problemFrom(() => new Deployment().create({ trust }))).message).toContain("a * only at its end");
  const { change } = await stored(trustOf(own, "team=a"));
  expect(await codeFrom(() => change(trustOf(own, "team=a|*b")))).toBe("invalid-body");
});

it("a stored value with such a * does not prevent other changes", async () => {
  const { change } = await stored(trustOf(own, "team=a|*b"));
  expect((await change(trustOf(own, "team=a|*b|c*"))).token.rate).toBe(5);
});

it.each([
  [trustOf(own, "team=a ref=tags/*"), []],
  [trustOf(own, "team=a ref=tags/v1|tags/v2* more=1"), []],
  [trustOf(own, "ref=tags/*"), ["it no longer checks the claim team"]],
  [trustOf(own, "team=a|b ref=tag*"), ["the claim team may now be b", "the claim ref may now be tag*"]],
  [trustOf(`${own}/2`, "team=a ref=tags/*"), [`its issuer is now ${own}/2`]],
  [{ ...trustOf(own, "team=a ref=tags/*"), audience: "other" }, ["its audience is now other"]],
  [{ ...trustOf(own, "team=a ref=tags/*"), jwksUrl: `${own}/keys` }, [`its jwksUrl is now ${own}/keys`]],
])("a change to %j warns of %j", async (next, widenings) => {
  const { change } = await stored(trustOf(own, "team=a ref=tags/*"));
  const expected = widenings.map((one) => `the trust accepts JWTs that it refused before: ${one}`);
  expect((await change(next)).warnings).toEqual(expected);
});

it("an issuer with the most trusts gets no further one, also not by a change, and its own can still change", async () => {
  const { trustsPerIssuer } = limits.tokens;
  Object.assign(limits.tokens, { trustsPerIssuer: 1 });
  onTestFinished(() => void Object.assign(limits.tokens, { trustsPerIssuer }));
  const { synod, change } = await stored(trustOf(own, "team=a"));
  const full = trustOf(`${own}/2`, "team=a");
  await synod.create({ trust: full });
  for (const attempt of [() => synod.create({ trust: full }), () => change(full)])
    expect((await problemFrom(attempt)).message).toContain("trusts may name one issuer");
  await change(trustOf(own, "team=b"));
});
