/** Starts each bridge, and lets it serve a client. Each scenario has the namespace of its name. */
import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { until } from "../../../scripts/package/new-project.ts";
import { EtcdCalls } from "../../support/etcd-calls.ts";
import type { Scenarios, Shell } from "./installation.ts";

async function withBridge(shell: Shell, line: string, work: (port: number) => Promise<void>): Promise<void> {
  const bridge = shell.start(`${line} --listen 127.0.0.1:0 --from $SYNOD_URL`);
  try {
    await work(Number(await bridge.prints(/ on \S*127\.0\.0\.1:(\d+)/)));
  } finally {
    await bridge.stop();
  }
}

export const bridges: Scenarios = {
  async etcd(shell) {
    shell.write("token", shell.env["SYNOD_TOKEN"] ?? "");
    await withBridge(shell, "synod etcd --namespace etcd --token-file token", async (port) => {
      const client = new EtcdCalls(`127.0.0.1:${port}`);
      await client.call("Put", { key: btoa("colour"), value: btoa("blue") });
      const watch = client.open("Watch", [{ create_request: { key: btoa("colour"), start_revision: "1" } }]);
      await until("etcd's event", async () => JSON.stringify(watch.received).includes(btoa("blue")));
      watch.call.cancel();
      client.close();
    });
  },

  async dns(shell) {
    shell.write("db.json", '{"address":"127.0.0.5","port":5432,"ttl":600}');
    await shell.run("synod instance put db db-1 db.json");
    await withBridge(shell, "synod dns --namespace dns", async (port) => {
      const resolver = new Resolver();
      resolver.setServers([`127.0.0.1:${port}`]);
      // The bridge answers SERVFAIL while Synod is slow.
      const found = await until("an address", async () => resolver.resolve4("db.service.synod").catch(() => undefined));
      assert.deepEqual(found, ["127.0.0.5"]);
    });
  },

  async ntp(shell) {
    await withBridge(shell, "synod ntp", async (port) => {
      await using socket = createSocket("udp4");
      let reply: Buffer | undefined;
      socket.on("message", (bytes) => (reply = bytes));
      // A client's request of version 4. The reply repeats its transmit time.
      const request = Buffer.alloc(48).fill(0x23, 0, 1).fill(7, 40);
      socket.send(request, port, "127.0.0.1");
      assert.deepEqual((await until("NTP's reply", async () => reply)).subarray(24, 32), request.subarray(40));
    });
  },

  async check(shell) {
    const checks = [{ kind: "command", id: "alive", args: ["true"], interval: 1 }];
    shell.write("host.json", JSON.stringify({ address: "127.0.0.1", port: 8080, checks }));
    await shell.run("synod instance put host host-1 host.json");
    const agent = shell.start("synod check --address 127.0.0.1 --commands");
    await agent.prints(/is passing/);
    await agent.stop();
  },
};
