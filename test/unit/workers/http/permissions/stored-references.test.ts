/** A stored reference gives an API token nothing that its own rules do not. */
import { describe, expect, it } from "vitest";
import { Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";
import { allServices } from "../../../../../src/services/keys.ts";
import { repairOf } from "../../../../../src/services/migrations/0004-states-of-registrations.ts";

const settings = (overlap: string, target: object) => ({ every: 3600, overlap, ...target });
const own = { job: { queue: "own" } };

describe.each([
  ["jobs", { job: { queue: "foreign" } }],
  ["runs", { run: { workflow: "foreign" } }],
])("a schedule whose last start is among foreign %s", (kind, target) => {
  async function prepared() {
    const gateway = new Gateway();
    const { root } = gateway;
    await root.must("PUT /workflows/foreign", { steps: { only: { queue: "foreign" } } });
    await root.must("PUT /schedules/s", settings("replace", target));
    const id = String((await root.must("POST /schedules/s/start"))["id"]);
    const manager = gateway.token(rule("jobs", "manage", "s"), rule("jobs", "add", "own"));
    const isCancelled = async (): Promise<boolean> => (await root.must(`GET /${kind}/${id}`))["state"] === "cancelled";
    return { gateway, root, manager, isCancelled };
  }

  it.each(["replace", "skip"])("[Z30] forgets it when its manager sets another target with %s", async (overlap) => {
    const { root, manager, isCancelled } = await prepared();
    await manager.must("PUT /schedules/s", settings(overlap, own));
    await manager.must("POST /schedules/s/start");
    expect(await isCancelled()).toBe(false);
    expect(await root.must("GET /schedules/s")).toMatchObject({ started: 2 });
  });

  it("[Z30] is not started by its manager after root has set another target", async () => {
    const { root, manager, isCancelled } = await prepared();
    await root.must("PUT /schedules/s", settings("replace", own));
    const { status, json } = await manager.send("POST /schedules/s/start");
    expect([status, json["missing"], await isCancelled()]).toMatchObject([403, { name: "foreign" }, false]);
  });

  it("still replaces it for root, and for a token that may add there", async () => {
    for (const isRoot of [true, false]) {
      const { gateway, root, manager, isCancelled } = await prepared();
      const client = isRoot ? root : gateway.token(...(manager.rules ?? []), rule("jobs", "add", "foreign"));
      await client.must("PUT /schedules/s", settings("replace", own));
      await client.must("POST /schedules/s/start");
      expect(await isCancelled()).toBe(true);
    }
  });
});

describe.each([
  [
    "PUT /services/web/web-1",
    { address: "192.0.2.1", port: 80, checks: [{ kind: "alias", id: "c", instance: "db-1" }] },
  ],
  ["PUT /v1/agent/service/register", { Name: "web", ID: "web-1", Check: { CheckID: "c", AliasService: "db-1" } }],
  ["PUT /v1/agent/check/register", { Name: "c", AliasService: "db-1" }],
])("an alias from %s", (line, body) => {
  const register = async (client: Client, service: string) =>
    client.must("PUT /v1/agent/service/register", { Name: service, ID: "db-1" });
  const statusOf = async ({ root }: Gateway): Promise<unknown> =>
    ((await root.must("GET /v1/agent/checks"))["c"] as { readonly Status: string }).Status;

  it("[Z31] does not follow its target's id into a service that its token may not read", async () => {
    const gateway = new Gateway();
    const token = gateway.token(rule("services", "write"), rule("services", "read", "db"));
    await register(gateway.root, "db");
    await token.must(line, body);
    const { revision } = gateway.store.driver.store;
    await token.must(line, body);
    expect([await statusOf(gateway), gateway.store.driver.store.revision]).toEqual(["passing", revision]);
    // The migration of the registry runs again after a restore, and must keep what the alias has stored.
    const { store } = gateway.store.driver;
    const page = store.list({ prefix: allServices.key, limit: 100, maxBytes: 1_000_000 });
    expect(page.type === "page" && page.entries.flatMap((entry) => repairOf(store, entry) ?? [])).toEqual([]);
    await register(gateway.root, "secret");
    expect(await statusOf(gateway)).toBe("critical");
    await register(gateway.root, "db");
    expect(await statusOf(gateway)).toBe("passing");
  });

  it("follows it for a token that may read all services", async () => {
    const gateway = new Gateway();
    await register(gateway.root, "db");
    await gateway.token(rule("services", "read write")).must(line, body);
    await register(gateway.root, "secret");
    expect(await statusOf(gateway)).toBe("passing");
  });
});

it.each([false, true])("[Z26] a registration names the former address only to a reader: %s", async (mayRead) => {
  const gateway = new Gateway();
  const register = "PUT /v1/agent/service/register";
  await gateway.root.must(register, { Name: "web", Address: "127.0.0.2" });
  const writer = gateway.token(rule("services", "write", "web"), rule("services", "read", mayRead ? "web" : "other"));
  const { status, headers } = await writer.send(register, { Name: "web", Address: "127.0.0.1" });
  expect([status, new Headers(headers).get("synod-warning")?.includes("127.0.0.2") ?? false]).toEqual([200, mayRead]);
});
