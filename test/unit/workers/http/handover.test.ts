/** A client that has waited for a lock gets it, unless the client has left. In all APIs, the lock is then free again. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { handoverPauseMs } from "../../../../workers/http/responses/handover.ts";
import { base64, Gateway, type Client } from "../../../support/gateway/permissions.ts";

interface Api {
  readonly name: string;
  readonly acquire: string;
  readonly body: object;
  /** @param held the response to the holder. */
  readonly release: (client: Client, held: Readonly<Record<string, unknown>>) => Promise<unknown>;
  readonly isHeld: (client: Client) => Promise<boolean>;
}

const hasKeys = async (client: Client): Promise<boolean> =>
  (await client.send("GET /kv?prefix=l/")).text.includes('"key"');

const apis: readonly Api[] = [
  {
    name: "Synod's lock",
    acquire: "POST /locks/l",
    body: { ttl: 600, wait: 60 },
    release: async (client, { token }) => client.must(`DELETE /locks/l/${String(token)}`),
    isHeld: async (client) => (await client.send("GET /locks/l")).text.includes('"token"'),
  },
  {
    name: "etcd's lock",
    acquire: "POST /v3/lock/lock",
    body: { name: base64("l") },
    release: async (client, { key }) => client.must("POST /v3/lock/unlock", { key }),
    isHeld: hasKeys,
  },
  {
    name: "etcd's election",
    acquire: "POST /v3/election/campaign",
    body: { name: base64("l"), value: base64("v") },
    release: async (client, { leader }) => client.must("POST /v3/election/resign", { leader }),
    isHeld: hasKeys,
  },
];

const textOf = ({ value }: { readonly value?: Uint8Array | undefined }): string => new TextDecoder().decode(value);

interface Granted {
  readonly gateway: Gateway;
  readonly reader: ReadableStreamDefaultReader<Uint8Array>;
  /** Aborts the request's signal, as the runtime does if it notices a disconnect. */
  readonly connection: AbortController;
}

describe.each(apis)("a client that has waited for $name", ({ acquire, body, release, isHeld }) => {
  /** Returns when the lock has passed to the waiting client, which has read nothing yet. */
  async function granted(): Promise<Granted> {
    const gateway = new Gateway();
    const { root, store } = gateway;
    const held = await root.must(acquire, body);

    const connection = new AbortController();
    const waiting = root.open(acquire, { body, signal: connection.signal });
    await store.pass(limits.compat.etcdBlankMs + 1_000);
    await release(root, held);
    await store.pass(1_000);

    const reader = (await waiting).body?.getReader() ?? expect.fail("the response has no body");
    return { gateway, reader, connection };
  }

  it("gets white space, and then the answer, and keeps it after a disconnect", async () => {
    const { gateway, reader, connection } = await granted();
    expect(textOf(await reader.read())).toMatch(/^\s$/);
    expect(JSON.parse(textOf(await reader.read()))).not.toHaveProperty("error");
    expect(await reader.read()).toMatchObject({ done: true });

    connection.abort();
    await reader.cancel();
    await gateway.store.quiet();
    expect(await isHeld(gateway.root)).toBe(true);
  });

  it("gives it back if the client leaves before the first write", async () => {
    const { gateway, reader } = await granted();
    await reader.cancel();
    await gateway.store.quiet();
    expect(await isHeld(gateway.root)).toBe(false);
  });

  it("gives it back if only the request's signal reports the disconnect", async () => {
    const { gateway, connection } = await granted();
    connection.abort();
    await gateway.store.quiet();
    expect(await isHeld(gateway.root)).toBe(false);
  });

  it("gives it back if a busy runtime notices the disconnect just after the pause", async () => {
    const { gateway, reader } = await granted();
    await reader.read();

    const answer = reader.read();
    await gateway.store.pass(limits.store.handoverMs + 1);
    await reader.cancel();
    expect(textOf(await answer)).toBe("");

    await gateway.store.quiet();
    expect(await isHeld(gateway.root)).toBe(false);
  });
});

it("a client that leaves while it waits for etcd's lock is removed from the wait list at once", async () => {
  const { root, store } = new Gateway();
  const body = { name: base64("l") };
  const entries = { key: base64("l/"), range_end: base64("l0"), count_only: true };
  await root.must("POST /v3/lock/lock", body);

  const waiting = root.open("POST /v3/lock/lock", { body });
  await store.pass(limits.compat.etcdBlankMs + 1_000);
  expect(await root.must("POST /v3/kv/range", entries)).toMatchObject({ count: "2" });

  await (await waiting).body?.cancel();
  await store.pass(1_000);
  expect(await root.must("POST /v3/kv/range", entries)).toMatchObject({ count: "1" });
});

it("aborts the response after its error if the lease of a client that waits for etcd's lock ends", async () => {
  const { root, store } = new Gateway();
  const name = base64("l");
  const { key } = await root.must("POST /v3/lock/lock", { name });
  await root.must("POST /v3/lease/grant", { ID: 18, TTL: 600 });
  const waiting = root.open("POST /v3/lock/lock", { body: { name, lease: 18 } });
  await store.pass(limits.compat.etcdBlankMs + 1_000);
  await root.must("POST /v3/lease/revoke", { ID: 18 });
  await root.must("POST /v3/lock/unlock", { key });
  await store.pass(1_000);

  const reader = (await waiting).body?.getReader() ?? expect.fail("the response has no body");
  expect(textOf(await reader.read())).toBe(" ");
  expect(JSON.parse(textOf(await reader.read()))).toMatchObject({ error: "mutex: session is expired" });
  await expect(reader.read()).rejects.toThrow("the wait has failed");
});

it("only a client on another machine waits for the pause that reveals a disconnect", () => {
  const hosts = ["127.0.0.1:8787", "localhost", "[::1]", "synod.example", "192.0.2.1"];
  const remote = limits.store.handoverMs;
  expect(hosts.map((host) => handoverPauseMs(`http://${host}/locks/l`))).toEqual([1, 1, 1, remote, remote]);
});
