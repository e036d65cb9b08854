/**
 * Rules for the declared permissions. docs/reference/tokens.md is generated from all of them, and
 * `test/runtime/features/tokens/routes.slow.test.ts` compares them with what is enforced.
 */
import { expect, it } from "vitest";
import { operationsOf, type ApiDocument } from "../../../../scripts/api/document.ts";
import { openApiText } from "../../../../workers/features/openapi/routes/document.js";
import { permissions as consul } from "../../../../workers/compat/consul/permissions.ts";
import { needsNoToken } from "../../../../workers/compat/etcd/public-paths.ts";
import type { Permission } from "../../../../workers/http/routing/permissions.ts";

const declared = [
  ...operationsOf(JSON.parse(openApiText) as ApiDocument).map(
    (one) => [one.request, Reflect.get(one, "x-permission") as Permission] as const,
  ),
  ...Object.entries(consul).flatMap(([name, methods]) =>
    Object.entries<Permission>(methods).map(([method, one]) => [`${method} ${name}`, one] as const),
  ),
];

it("no PUT, PATCH or DELETE needs only a permission to read", () => {
  const onlyReads = (permission: Permission): boolean =>
    typeof permission === "object" &&
    permission.scope !== "own" &&
    permission.rights.every((one) => one.endsWith(":read"));
  expect(declared.filter(([request, one]) => !/^(GET|POST) /.test(request) && onlyReads(one))).toEqual([]);
});

it.each([
  ["/v3/auth/status", true, true],
  ["/v3beta/auth/authenticate", true, true],
  ["/v3alpha/cluster/member/list", true, true],
  ["/livez", true, true],
  ["/health", true, false],
  ["/readyz/unknown", true, false],
  ["/livez/unknown", false, false],
  ["/v3/maintenance/status", false, false],
  ["/v3/auth/status/", false, false],
  ["/auth/status", false, false],
  ["/kv/v3/auth/status", false, false],
])("%s needs no token: %s, and in a namespace: %s", (path, plain, inNamespace) => {
  expect([needsNoToken(path, null), needsNoToken(path, "default")]).toEqual([plain, inNamespace]);
});
