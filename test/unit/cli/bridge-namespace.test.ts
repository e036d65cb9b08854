/** Which namespace `synod etcd` and `synod dns` serve while SYNOD_NAMESPACE is set. */
import { afterEach, expect, it, vi } from "vitest";
import { dns } from "../../../src/cli/bridges/dns.ts";
import { etcd } from "../../../src/cli/bridges/etcd.ts";
import { namespacePathOf } from "../../../src/cli/bridges/namespace.ts";
import { invoke } from "../../../src/cli/command.ts";

const url = "http://127.0.0.1:1";
afterEach(() => void vi.unstubAllEnvs());

it.each([etcd, dns])("synod $name does not start without --namespace", async (bridge) => {
  vi.stubEnv("SYNOD_NAMESPACE", "shop");
  await expect(invoke(bridge, ["--from", url])).rejects.toMatchObject({
    exitCode: 2,
    message: "SYNOD_NAMESPACE is shop: add --namespace shop, or --namespace default",
  });
});

it.each([
  { variable: "shop", flag: "default", from: url, path: "/ns/default" },
  { variable: "shop", flag: undefined, from: `${url}/ns/blog`, path: "" },
  { variable: "default", flag: undefined, from: url, path: "" },
  { variable: "", flag: undefined, from: url, path: "" },
])("the variable never chooses the store: %j", ({ variable, flag, from, path }) => {
  vi.stubEnv("SYNOD_NAMESPACE", variable);
  expect(namespacePathOf(flag, [from])).toBe(path);
});
