/** `synod/worker` with a configuration that is short, or that lacks something. */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it, onTestFinished, vi } from "vitest";
import { Synod } from "../../src/client/index.ts";
import type { Bindings } from "../../workers/bindings.ts";
import { configOf } from "../../workers/config.ts";
import { complete, type Given } from "../../workers/defaults.ts";
import handler, { local, under } from "../../workers/package.ts";
import { hideBuiltinModules } from "./without-node.ts";

const { ACCEPTOR, REPLICA, CLOCK, CHECKER } = env as unknown as Bindings;
const declared = { Acceptor: ACCEPTOR, Replica: REPLICA, Clock: CLOCK, Checker: CHECKER };
const contextWith = (exports: unknown) => ({ waitUntil: () => undefined, exports });

it("asks no outside host in the local runtime, and needs no setting for Vitest", () => {
  const bindings = complete({}, declared);
  expect(bindings.SYNOD_TRACE_URL).toBeUndefined();
  expect(bindings).toMatchObject({ SYNOD_GATHER: "false", SYNOD_HIBERNATE: "false" });
  expect(bindings.SYNOD_OPEN).toBeUndefined();
});

it("looks up data centres where jurisdictions exist, unless the user turns that off", () => {
  const deployed = { ...declared, Acceptor: { idFromName: () => undefined, jurisdiction: () => undefined } };
  expect(complete({}, deployed).SYNOD_TRACE_URL).toBe("https://cloudflare.com/cdn-cgi/trace");
  expect(complete({}, deployed).SYNOD_HIBERNATE).toBeUndefined();
  expect(complete({ SYNOD_TRACE_URL: "" }, deployed).SYNOD_TRACE_URL).toBe("");
});

it("does not take another failure of a jurisdiction for the local runtime", () => {
  const jurisdiction = (): never => {
    throw new Error("this account has no jurisdictions");
  };
  const bindings = complete({}, { ...declared, Acceptor: { idFromName: () => undefined, jurisdiction } });
  expect(bindings.SYNOD_HIBERNATE).toBeUndefined();
});

it("takes numbers and lists as variables, and ignores an app's binding with one of its names", () => {
  const given = { SYNOD_SUBREQUESTS: 10_000, SYNOD_REGIONS: ["weur", "eeur", "enam"], REPLICA: { host: "db" } };
  const bindings = complete(given as unknown as Given, declared);
  expect(configOf(bindings)).toMatchObject({ subrequests: 10_000, regions: given.SYNOD_REGIONS });
  expect(bindings.REPLICA).toBe(REPLICA);
});

it.each([
  ["is not exported", { ...declared, Clock: undefined }, 'export { Clock } from "synod/worker";'],
  ["is not declared", { ...declared, Replica: () => undefined }, '"new_sqlite_classes": ["Replica"]'],
  [
    "is not declared in a project of cf",
    { ...declared, Replica: () => undefined },
    'cloudflare.config.ts instead, add to its "exports": Replica: exports.durableObject({ storage: "sqlite" })',
  ],
  ["cannot be found without ctx.exports", undefined, 'add "enable_ctx_exports"'],
  ["cannot be found during a framework's build", undefined, "export const prerender = false"],
])("the first response has the line to add if a class %s", async (_, exports, line) => {
  const logged = vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => logged.mockRestore());
  const [request, ctx] = [new Request("https://app.test/synod/kv/a"), contextWith(exports)];
  const problem = { code: "misconfigured", detail: expect.stringContaining(line) as string };
  expect(await (await handler.fetch(request, {}, ctx)).json()).toMatchObject(problem);
  expect(await (await under("/synod", request, {}, ctx))?.json()).toMatchObject(problem);
  await expect(new Synod(local({}, ctx)).get("a")).rejects.toThrow(line);
  expect(logged).toHaveBeenCalledWith(expect.stringContaining(line));
});

it("a Worker that does not declare Clock and Checker serves keys, and its status has the line to add", async () => {
  const logged = vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => logged.mockRestore());
  const target = local({}, contextWith({ ...declared, Clock: () => undefined, Checker: () => undefined }));
  const synod = new Synod(target, { namespace: "undeclared", timeout: 100 });
  await synod.put("a", "1");
  expect((await synod.get("a"))?.text()).toBe("1");
  const { warnings } = await (await target.fetch("http://synod/ns/undeclared/status")).json<{ warnings: string[] }>();
  expect(warnings).toContainEqual(expect.stringContaining('"new_sqlite_classes": ["Clock", "Checker"]'));
});

it("a call through local does not open the API", async () => {
  const [given, ctx] = [{}, contextWith(declared)];
  expect((await local(given, ctx).fetch("http://synod/")).status).toBe(200);
  const responses = [
    await under("/synod", new Request("http://localhost/synod/kv/a"), given, ctx),
    await handler.fetch(new Request("http://localhost/kv/a"), given, ctx),
  ];
  for (const response of responses) expect(await response?.json()).toMatchObject({ code: "token-not-set" });
});

it("the status names a missing compatibility flag", async () => {
  const target = local({ ACCEPTOR, REPLICA, CLOCK, CHECKER }, createExecutionContext());
  const aboutFlags = async (): Promise<readonly string[]> => {
    const { warnings } = await (await target.fetch("http://synod/ns/flags/status")).json<{ warnings: string[] }>();
    return warnings.filter((text) => text.includes("compatibility_flags"));
  };
  const flags = Cloudflare.compatibilityFlags;
  expect(flags).toMatchObject({ enable_request_signal: true, global_fetch_strictly_public: true });
  expect(await aboutFlags()).toEqual([]);
  vi.stubGlobal("Cloudflare", {
    compatibilityFlags: { ...flags, enable_request_signal: false, global_fetch_strictly_public: false },
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(await aboutFlags()).toEqual([expect.stringContaining('add "enable_request_signal"')]);
});

it("[S16] local gives its client waitUntil, for a Worker without Node.js compatibility", async () => {
  hideBuiltinModules();
  const ctx = createExecutionContext();
  const waitUntil = vi.spyOn(ctx, "waitUntil");
  const instances = new Synod(local(env as unknown as Given, ctx)).service("never-registered").instances();
  // The gateway has no request yet, so this call is the client's.
  expect(waitUntil).toHaveBeenCalledTimes(1);
  expect(waitUntil.mock.contexts[0]).toBe(ctx);
  expect(await instances).toEqual([]);
});
