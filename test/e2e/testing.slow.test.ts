/** `synod/testing/worker`, from the built package. The gate's step `starter` runs the starter's tests in a Worker too. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { inWorker, root, useBuiltPackage } from "./support/test-kit.ts";

const { project, node } = useBuiltPackage();
const day = 86_400;

it("passes the tests of the starter and of the guide in a Worker", { timeout: 600_000 }, async () => {
  for (const name of ["src", "test", "vitest.config.ts", "wrangler.jsonc"])
    cpSync(join(root, "examples/worker", name), join(project, name), { recursive: true });
  const ofDate = `it("refuses a fake Date, and then moves new Date()", async () => {
    const { vi } = await import("vitest");
    vi.setSystemTime(0);
    await expect(advance(1)).rejects.toThrow("vi.useRealTimers()");
    vi.useRealTimers();
    const before = Date.now();
    await advance(${day});
    expect(new Date() - new Date(before)).toBeGreaterThan(${day * 500});
  });`;
  const ofRegistration = `it("ends a registration at a reset", async () => {
    const { Synod } = await import("synod");
    const { local } = await import("synod/worker");
    const { env, exports, waitUntil } = await import("cloudflare:workers");
    const client = new Synod(local(env, { exports, waitUntil }), { timeout: 120 });
    const registration = await client.register("bank", { instance: "a", address: "127.0.0.1", port: 9, ttl: 3600 });
    await client.get("absent").then(reset);
    await expect.poll(() => registration.state, { timeout: 60_000 }).toBe("lost");
    expect(await client.service("bank").instances()).toEqual([]);
  });`;
  const ofHook = `import { describe } from "vitest";
  describe("reset as a hook", () => {
    beforeEach(reset);
    it.extend({ user: "ada" })("works beside fixtures", ({ user }) => expect(user).toBe("ada"));
  });`;
  const ofHang = `import { hang, resume } from "synod/testing/worker";
  it("hangs regions", async () => {
    const acceptors = async (id) => {
      const init = { method: "PUT", body: "x", headers: { authorization: "Bearer token-of-the-tests" } };
      return (await (await app.fetch("https://app.test/synod/decisions/" + id, init)).json()).acceptors;
    };
    await hang("wnam");
    expect(await acceptors("a")).toEqual(["enam", "weur"]);
    await resume("wnam");
    await hang("enam");
    expect(await acceptors("b")).toEqual(["weur", "wnam"]);
    const waiting = synod.decision("c", { wait: 3600 });
    await advance(3600);
    expect(await waiting).toBeNull();
  });`;
  writeFileSync(join(project, "test/guide.test.js"), inWorker + ofHang + ofDate + ofRegistration + ofHook);
  const printed = await node("node_modules/vitest/vitest.mjs", "run");
  expect(printed).toContain("2 passed (2)");
  expect(printed).not.toMatch(/exception|error/i);
});

it("says that a hang in a Worker needs the class Clock", { timeout: 600_000 }, async () => {
  const app = mkdtempSync(join(project, "app-"));
  onTestFinished(() => rmSync(app, { recursive: true }));
  for (const name of ["src", "vitest.config.ts"])
    cpSync(join(root, "examples/worker", name), join(app, name), { recursive: true });
  const config = readFileSync(join(root, "examples/worker/wrangler.jsonc"), "utf8");
  writeFileSync(join(app, "wrangler.jsonc"), config.replace('"Clock", ', ""));
  const test = `import { expect, it } from "vitest";
  import { hang } from "synod/testing/worker";
  it("is refused", () => expect(hang("wnam")).rejects.toThrow("hang: export the class Clock"));`;
  writeFileSync(join(app, "hang.test.js"), test);
  expect(await node("node_modules/vitest/vitest.mjs", "run", "--root", app)).toContain("1 passed (1)");
});
