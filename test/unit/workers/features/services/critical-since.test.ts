/** Which failed runs remove an instance, in front of one real store. */
import { describe, expect, it } from "vitest";
import { agentNode } from "../../../../../src/services/keys.ts";
import { findCheck } from "../../../../../src/services/lookup.ts";
import type { NodeName } from "../../../../../src/services/model.ts";
import type { Verdict } from "../../../../../src/support/checks/check-progress.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { reportRun } from "../../../../../workers/features/services/check-duty.ts";
import { checkOf } from "../../../../support/store/service-examples.ts";
import { ConsulGateway } from "../../../../support/gateway/consul.ts";

const asJson = { "content-type": "application/json" };
const host = "/agent/host/v1/agent";

/** The instance `web` has the check `health`, which removes it after 10 s. */
class Registry extends ConsulGateway {
  node: NodeName = agentNode;

  constructor() {
    super();
    const { context } = this;
    const call: typeof context.transport.call = async (port, ...rest) =>
      port === "checker" ? "{}" : context.transport.call(port, ...rest);
    this.context = { ...context, transport: { call } };
  }

  async native(method: string, path: string, body?: object): Promise<void> {
    expect((await this.send(method, `/services/web/${path}`, body, asJson)).status).toBeLessThan(300);
  }

  async register(id: string, check: object, port = 80): Promise<void> {
    await this.native("PUT", id, { address: "10.0.0.1", port, checks: [check] });
  }

  async set(id: string, status: string, output = "", check = "health"): Promise<void> {
    await this.native("PUT", `${id}/checks/${check}`, { status, output });
  }

  get check() {
    return findCheck(this.store.driver.store, this.node, checkOf("service:web")).check;
  }

  /** Reports a failed run. @param since the previous verdict: the time is over. */
  async fail(since: Verdict | null = null): Promise<Verdict | null> {
    if (this.check === null) throw new Error("the check exists");
    const run = { state: null, failure: { revision: since?.revision ?? 0, ms: 10_000 } };
    return (await reportRun(this.store.context, { region: "weur", record: null }, this.check, run))?.verdict ?? null;
  }

  /** Whether the instance is removed if this happens between two failed runs, or between the last read and the removal. */
  async isRemoved(when: "between runs" | "at the last moment", event: () => Promise<unknown>): Promise<boolean> {
    const first = await this.fail();
    expect(first).toMatchObject({ continues: false });
    const { transport } = this.store.context;
    const call = transport.call.bind(transport);
    if (when === "between runs") await event();
    else {
      // Without timers no second replica is asked in the meantime.
      Object.assign(this.store.context, { after: () => () => undefined });
      transport.call = async (port, to, payload, timeoutMs) => {
        if (payload.includes('"write"')) {
          transport.call = call;
          await event();
        }
        return call(port, to, payload, timeoutMs);
      };
    }
    const second = await this.fail(first);
    // The next run repeats a removal that the event has overtaken.
    if (when === "at the last moment" && this.check !== null) await this.fail(second);
    return this.check === null;
  }
}

const own = { id: "service:web", deregisterAfter: 10 };
const plain = { ...own, kind: "plain" };

async function withPlainCheck(): Promise<Registry> {
  const registry = new Registry();
  await registry.register("web", plain);
  await registry.set("web", "critical", "first", own.id);
  return registry;
}

/** @param target whether it exists. */
async function withAlias(target: boolean): Promise<Registry> {
  const registry = new Registry();
  const checks = ["health", "other"].map((id) => ({ id, kind: "plain", status: "critical", output: "first" }));
  if (target) await registry.native("PUT", "db", { address: "10.0.0.2", port: 80, checks });
  await registry.register("web", { ...own, kind: "alias", instance: "db" });
  return registry;
}

describe.each(["between runs", "at the last moment"] as const)("[S7] an instance stays if, %s,", (when) => {
  it("its check passes for a moment", async () => {
    const registry = await withPlainCheck();
    const event = async (): Promise<void> => {
      for (const status of ["passing", "critical"]) await registry.set("web", status, "first", own.id);
    };
    expect(await registry.isRemoved(when, event)).toBe(false);
  });

  it("it is removed and registered again", async () => {
    const registry = await withPlainCheck();
    const event = async (): Promise<void> => {
      await registry.native("DELETE", "web");
      await registry.register("web", plain);
    };
    expect(await registry.isRemoved(when, event)).toBe(false);
  });

  it("it is registered with another port", async () => {
    const registry = await withPlainCheck();
    expect(await registry.isRemoved(when, async () => registry.register("web", plain, 81))).toBe(false);
  });

  it("the target of its alias passes for a moment", async () => {
    const registry = await withAlias(true);
    const event = async (): Promise<void> => {
      for (const status of ["passing", "critical"]) {
        for (const check of ["health", "other"]) await registry.set("db", status, "", check);
      }
    };
    expect(await registry.isRemoved(when, event)).toBe(false);
  });

  it("the missing target of its alias appears", async () => {
    const registry = await withAlias(false);
    expect(await registry.isRemoved(when, async () => registry.register("db", { kind: "plain" }))).toBe(false);
  });

  it.each([
    ["its target's node ends", "maintenance", [false]],
    ["its target's node is interrupted", "maintenance", [false, true]],
    ["its target ends", "service/maintenance/db", [false]],
  ])("the maintenance of %s", async (_, path, changes) => {
    const registry = new Registry();
    registry.node = "host" as NodeName;
    await registry.put(`${host}/service/register`, { Name: "db" });
    const Check = { AliasService: "db", DeregisterCriticalServiceAfter: "10s" };
    await registry.put(`${host}/service/register`, { Name: "web", Check });
    await registry.put(`${host}/${path}?enable=true`);
    expect(registry.check?.view.status).toBe("critical");
    const event = async (): Promise<void> => {
      for (const enable of changes) await registry.put(`${host}/${path}?enable=${enable}`);
    };
    expect(await registry.isRemoved(when, event)).toBe(false);
  });
});

it("[S7] an instance stays if its recovery is on a later page of the history", async () => {
  const registry = await withPlainCheck();
  const event = async (): Promise<void> => {
    // Each event has two outputs.
    for (let at = 0; at <= limits.watches.watchBytes / 8_000; at += 1) {
      await registry.set("web", "critical", `${at}`.padEnd(4_000), own.id);
    }
    for (const status of ["passing", "critical"]) await registry.set("web", status, "", own.id);
  };
  expect(await registry.isRemoved("between runs", event)).toBe(false);
});

it("[S7] the time starts again if its revision is from before a restore", async () => {
  const registry = await withPlainCheck();
  expect(await registry.fail({ revision: 1_000_000, continues: true })).toMatchObject({ continues: false });
  expect(registry.check).not.toBeNull();
});

describe("[S7] an instance is removed", () => {
  it("although its check gets other outputs, and it is registered again as it is", async () => {
    const registry = await withPlainCheck();
    const event = async (): Promise<void> => {
      for (const output of ["second", "third"]) await registry.set("web", "critical", output, own.id);
      await registry.register("web", plain);
    };
    expect(await registry.isRemoved("between runs", event)).toBe(true);
  });

  it("if one check of its alias's target was critical all the time", async () => {
    const registry = await withAlias(true);
    expect(await registry.isRemoved("between runs", async () => registry.set("db", "passing"))).toBe(true);
  });

  it("if the target of its alias stays missing while other instances come", async () => {
    const registry = await withAlias(false);
    expect(await registry.isRemoved("between runs", async () => registry.register("cache", { kind: "plain" }))).toBe(
      true,
    );
  });
});

it("[S7] an alias's instance is removed although an instance with its target's name is on another node", async () => {
  const registry = await withAlias(false);
  const event = async (): Promise<void> => registry.put(`${host}/service/register`, { Name: "db" });
  expect(await registry.isRemoved("between runs", event)).toBe(true);
});

it("[S7] an output that overtakes a removal does not start the time again", async () => {
  const registry = await withPlainCheck();
  const event = async (): Promise<void> => registry.set("web", "critical", "second", own.id);
  expect(await registry.isRemoved("at the last moment", event)).toBe(true);
});

it("[S7] the time starts again if the history of a changed check is gone", async () => {
  const registry = await withPlainCheck();
  const event = async (): Promise<void> => {
    for (const output of ["second", "third"]) await registry.set("web", "critical", output, own.id);
    registry.store.do({ type: "compact", revision: registry.store.driver.store.revision });
  };
  expect(await registry.isRemoved("between runs", event)).toBe(false);
});
