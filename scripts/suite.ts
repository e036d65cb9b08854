/** `npm run suite -- NAME`: the checks that need outside programs or packages, or that take too long for `npm test`. */
import { join } from "node:path";
import { node as plainNode, runMenu } from "./menu.ts";

// The suites start hundreds of Node processes. They share the cache of compiled modules with `npm test`.
process.env["NODE_COMPILE_CACHE"] ??= join(import.meta.dirname, "../node_modules/.cache/compiled");

/** A warning of workerd fails the suite. */
const node = (file: string): string => plainNode(`--import ./test/support/runtime-warnings/fail-process.ts ${file}`);

runMenu("suite", {
  package: { summary: "the tarball, with publint and attw", command: node("scripts/check-package.ts") },
  "dry-run": {
    summary: "the deployment's build with wrangler, its size, and its startup snapshot",
    command: node("scripts/dry-run.ts"),
  },
  installed: {
    summary: "the installed package: each verb and each example",
    command: node("test/package/installed/main.ts"),
  },
  proxy: { summary: "the installed package behind nginx, over HTTPS", command: node("test/package/proxy/main.ts") },
  starter: { summary: "the projects of `synod init`", command: node("scripts/check-init.ts") },
  newest: {
    summary: "the guide for an existing Worker, with the newest Node, wrangler, cf, Hono, Vite and Vitest",
    command: node("test/package/machines/newest-tools.ts"),
  },
  "first-steps": {
    summary: "npm ci, a start, the three main jobs and the test kit, in this clone",
    command: node("test/package/machines/first-steps.ts"),
  },
  container: { summary: "the manual's recipe for a container", command: node("test/package/machines/container.ts") },
  bun: { summary: "the test kit and `synod lock` under Bun", command: node("test/package/machines/bun.ts") },
  platforms: {
    summary: "the package with Deno, Bun, frameworks and other versions of npm; installs more than 1 GB",
    command:
      "npm ci --prefix test/package/platforms && tsc -p test/package/platforms && vitest run --root test/package/platforms",
  },
  sveltekit: {
    summary: "the guide for frameworks, with SvelteKit's dev command and its built Worker",
    command: "vitest run --root test/package/platforms frameworks.test.ts --testNamePattern sveltekit-3",
  },
  loading: {
    summary:
      "the package in Node, Bun, Deno, Workers and Chromium, in Vite's builds, and in frameworks that run in Node",
    command: [
      "npm ci --prefix test/package/platforms",
      "vitest run --root test/package/platforms runtimes.test.ts in-node.test.ts",
      "vitest run --root test/package/platforms other-tools.test.ts frameworks.test.ts --testNamePattern 'Vite builds|through a restart'",
    ].join(" && "),
  },
  teams: {
    summary:
      "the manual's deployments, its pnpm workspace and its removal of Synod, against a mock of Cloudflare's API",
    command: "vitest run --root test/package/platforms deploying.test.ts uninstalling.test.ts workspace.test.ts",
  },
  recipes: {
    summary: "the manual's recipes for other packages, and the values that such packages return",
    command:
      "npm ci --prefix test/package/recipes --ignore-scripts --prefer-offline && npm test --prefix test/package/recipes --",
  },
  site: {
    summary: "the manual's website in Chromium, and its search",
    command: `npm install --prefix site --no-save --ignore-scripts && ${node("site/browser.test.ts")}`,
  },
  requests: { summary: "generated requests to the whole HTTP API", command: node("test/stress/requests/main.ts") },
  rude: { summary: "clients that leave or stop reading, at every route", command: node("test/stress/rude/main.ts") },
  etcd: { summary: "random operations against Synod and etcd", command: node("test/interop/etcd/main.ts") },
  "etcd-load": {
    summary: "the gRPC bridge with 1,000 clients and an outage of a minute",
    command: "SYNOD_ETCD_LOAD=full vitest run --project processes test/e2e/etcd/streams.slow.test.ts -t 'many clients'",
  },
  kubernetes: { summary: "Kubernetes' control plane on Synod", command: node("test/interop/kubernetes/main.ts") },
  services: { summary: "real clients of Consul and DNS", command: node("test/interop/services/main.ts") },
  dns: {
    summary: "the manual's recipes for resolvers and proxies, while Synod and instances fail",
    command: node("test/interop/dns/main.ts"),
  },
  ntp: { summary: "real NTP clients", command: node("test/interop/ntp/main.ts") },
  time: { summary: "the estimator of time in all its simulated scenarios", command: node("test/sim/time/main.ts") },
});
