/** Concurrent gRPC calls through two bridges to a real Synod, judged by the linearizability checker. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { RangeResponse, TxnResponse } from "../../../src/bridges/etcd/messages.ts";
import { serveEtcd } from "../../../src/bridges/etcd/server.ts";
import { Upstream } from "../../../src/bridges/etcd/upstream.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import type { KeyValueCall, KeyValueInput, KeyValueOutput } from "../../support/linearizability/key-value-calls.ts";
import { checkStore } from "../../support/linearizability/key-value-model.ts";
import { EtcdCalls } from "../../support/etcd-calls.ts";

const always = { type: "always" } as const;
const revisionOf = ({ header }: RangeResponse): number => Number(header?.revision);

/** @param seen the revision at which the caller last saw each key. */
function planned(client: EtcdCalls, caller: number, turn: number, seen: Map<string, number>) {
  const [key, value] = [`k${(caller + (turn >> 2)) % 3}`, `${caller}.${turn}`];
  const put = { key: btoa(key), value: btoa(value) };
  const modRevision = seen.get(key) ?? 0;
  const plans: readonly (readonly [KeyValueInput, () => Promise<KeyValueOutput>])[] = [
    [
      { type: "put", key, value, condition: always },
      async () => ({ type: "put", revision: revisionOf(await client.call("Put", put)) }),
    ],
    [
      { type: "get", key },
      async () => {
        const response = await client.call<RangeResponse>("Range", { key: put.key });
        const { value: found, mod_revision: at = "0" } = response.kvs?.[0] ?? {};
        seen.set(key, Number(at));
        const read = { value: found === undefined ? null : atob(found), modRevision: Number(at) };
        return { type: "value", ...read, revision: revisionOf(response) };
      },
    ],
    [
      { type: "txn", compares: [{ key, modRevision }], success: [{ type: "put", key, value }], failure: [] },
      async () => {
        const compare = [{ key: put.key, target: "MOD", mod_revision: String(modRevision) }];
        const response = await client.call<TxnResponse>("Txn", { compare, success: [{ request_put: put }] });
        return { type: "txn", succeeded: response.succeeded === true, got: [], revision: revisionOf(response) };
      },
    ],
    [
      { type: "delete", key, condition: always },
      async () => {
        const response = await client.call<RangeResponse & { deleted?: string }>("DeleteRange", { key: put.key });
        return { type: "deleted", existed: response.deleted === "1", revision: revisionOf(response) };
      },
    ],
  ];
  return plans[(turn + (caller >> 2)) % plans.length] ?? expect.fail("no plan");
}

it("[I21] shared calls are linearizable, among invalid calls and reads of a large value", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "synod-shared-"));
  const synod = await startSingle({ dataDir, port: 0, environment: {}, log: () => undefined });
  const options = { listen: { address: "127.0.0.1", port: 0 }, from: synod.url, log: () => undefined };
  const bridges = [await serveEtcd(options), await serveEtcd(options)];
  const clients = bridges.map(({ url }) => new EtcdCalls(url));
  onTestFinished(async () => {
    for (const client of clients) client.close();
    await Promise.all(bridges.map(async (bridge) => bridge.stop()));
    await synod.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });
  const clientOf = (caller: number): EtcdCalls => clients[caller % 2] ?? expect.fail("no client");
  const large = { key: btoa("large"), value: Buffer.alloc(100_000, 1).toString("base64") };
  await clientOf(0).call("Put", large);
  const requests = vi.spyOn(Upstream.prototype, "call");
  const history: KeyValueCall[] = [];
  const work = async (caller: number): Promise<void> => {
    const seen = new Map<string, number>();
    for (let turn = 0; turn < 24; turn += 1) {
      const [input, send] = planned(clientOf(caller), caller, turn, seen);
      const calledAt = performance.now();
      const output = await send();
      history.push({ client: String(caller), input, output, calledAt, returnedAt: performance.now() });
    }
  };
  const disturb = async (client: EtcdCalls): Promise<void> => {
    for (let turn = 0; turn < 8; turn += 1) {
      await expect(client.call("Put", { key: btoa("k0"), lease: "9" })).rejects.toThrow(
        "5 etcdserver: requested lease",
      );
      await expect(client.call("Put")).rejects.toThrow("3 etcdserver: key is not provided");
      expect((await client.call<RangeResponse>("Range", { key: large.key })).kvs?.[0]?.value).toBe(large.value);
    }
  };
  await Promise.all([...Array.from({ length: 12 }, async (_, caller) => work(caller)), ...clients.map(disturb)]);
  expect(checkStore(history)).toMatchObject({ type: "linearizable" });
  expect(requests.mock.calls.map(([name]) => name)).toContain("kv/batch");
});
