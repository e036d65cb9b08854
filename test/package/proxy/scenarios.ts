/** What users do through the proxy. */
import assert from "node:assert/strict";
import { until } from "../../../scripts/package/new-project.ts";
import { limits } from "../../../src/support/limits.ts";
import type { Shell } from "../installed/installation.ts";
import { examplesOf, patternOf } from "../../e2e/support/manual-page.ts";
import { EtcdCalls } from "../../support/etcd-calls.ts";
import { manualConfiguration, startNginx, type Site } from "./nginx.ts";
import { Relay } from "./relay.ts";

export interface Setting {
  /** Has an API token, and the address of the shared nginx. */
  readonly shell: Shell;
  /** The same with the root token. */
  readonly operator: Shell;
  /** As `operator`, with Deno, and with the Node of `--node`. */
  readonly current: Shell;
  /** For a scenario that needs its own nginx. */
  readonly site: Site;
}

export type Scenarios = Readonly<Record<string, (setting: Setting) => Promise<void>>>;

export const curl = 'curl --silent --show-error -H "Authorization: Bearer $SYNOD_TOKEN"';

export const urlOf = (shell: Shell): string => shell.env["SYNOD_URL"] ?? "";
const inNamespace = (shell: Shell, name: string): Shell => shell.with({ SYNOD_URL: `${urlOf(shell)}/ns/${name}` });

const namespaces = "default,plain,http1,waits-plain,waits-http1,consul,guide,keys,streams,burst";

/** Also creates the namespaces of the scenarios, which a rule with a pattern does not allow. */
export async function withApiToken(operator: Shell): Promise<Shell> {
  await operator.run(`${curl} --fail -X PUT --data-binary 1 "$SYNOD_URL/ns/{${namespaces}}/kv/created"`);
  const rules = ["keys", "locks", "decisions"].map((kind) => `'*:${kind}:read,write'`);
  rules.push("'*:services:read,write,check'", "'*:jobs:read,add,work,manage'");
  const token = await operator.run(`synod token create app ${rules.join(" ")}`);
  return operator.with({ SYNOD_TOKEN: token });
}

/** These mostly wait, so they run beside the others. The short run leaves them out. */
export const waiting: Scenarios = {
  async "a reload during each kind of wait"({ shell: shared, site }) {
    await using nginx = await startNginx(site);
    const shell = shared.with({ SYNOD_URL: nginx.url });

    const pipeline = shell.start("node pipeline.js");
    await pipeline.prints(/connected/);

    shell.write("token", shell.env["SYNOD_TOKEN"] ?? "");
    const bridge = shell.start("synod etcd --token-file token --listen 127.0.0.1:0 --from $SYNOD_URL");
    const etcd = new EtcdCalls(await bridge.prints(/ on \S*(127\.0\.0\.1:\d+)/));
    const watch = etcd.open("Watch", [{ create_request: { key: btoa("colour") } }]);
    await until("etcd's watch", async () => watch.received.length > 0);

    const checker = shell.start("synod check --address 127.0.0.1");
    await checker.prints(/no checks yet/);

    const programs = ["plain", "http1"].map((client) =>
      inNamespace(shell, `waits-${client}`).with({ TIMEOUT: "15" }).start(`node waits.js ./${client}.js`),
    );
    for (const program of programs) await program.prints(/cut now/);
    await nginx.reload();
    shell.write("reloaded", "");

    const port = Number(new URL(nginx.url).port);
    const checks = [{ kind: "tcp", host: "127.0.0.1", port, interval: 5 }];
    const instance = `${nginx.url}/services/proxy/nginx-1`;
    await shell.run(
      `${curl} --fail-with-body -X PUT --json '${JSON.stringify({ address: "127.0.0.1", port, checks })}' ${instance}`,
    );
    await checker.prints(/running 1 check/);
    await until("the result of the check", async () =>
      (await shell.run(`${curl} ${instance}`)).includes('"status":"passing"'),
    );
    await checker.stop();
    await shell.run(`${curl} --fail -X DELETE ${instance}`);

    for (const program of [...programs, pipeline]) await program.succeeds();

    await shell.run("synod kv put colour blue");
    await until("etcd's event", async () => JSON.stringify(watch.received).includes(btoa("blue")));
    watch.call.cancel();
    etcd.close();
    await bridge.stop();
  },

  async "a query of Consul that is silent for over a minute"({ shell }) {
    const key = `${urlOf(shell)}/ns/consul/v1/kv/leader`;
    await shell.run(`${curl} -X PUT --data-binary ada ${key}`, /^true$/);
    const index = await shell.run(`${curl} ${key}`, /"ModifyIndex": ?(\d+)/);
    const seconds = await shell.run(`${curl} --fail -o /dev/null -w '%{time_total}' '${key}?index=${index}&wait=62s'`);
    assert.ok(Number(seconds) > 60, `the query has returned after ${seconds} s`);
  },
};

/** These run one after another. */
export const working: Scenarios = {
  async "the library"({ shell }) {
    for (const client of ["plain", "http1"]) {
      await inNamespace(shell, client).run(`node features.js ./${client}.js`);
    }
  },

  async "the guide to curl and Python"({ shell }) {
    const examples = examplesOf("docs/guides/http.md");
    const commands = examples.map(({ command }) => `${command}\nprintf '\\036'`);
    const script = ["exec 2>&1", `curl() { command ${curl} "$@"; }`, ...commands].join("\n");
    shell.write("guide.sh", script.replaceAll("http://127.0.0.1:8787", `${urlOf(shell)}/ns/guide`));
    const printed = (await shell.run("bash guide.sh")).split("\x1e");
    for (const [at, { output }] of examples.entries()) assert.match(`${printed[at]?.trim()}\n`, patternOf(output));
  },

  async "HTTP/2, gzip and unusual keys"({ shell }) {
    const keys = `${urlOf(shell)}/ns/keys/kv`;
    await shell.run(`curl --silent ${keys}/a`, /"unauthorized"/);
    await shell.run(`${curl} --fail -X PUT --data-binary 1 ${keys}/a//b`);
    const listing = await shell.run(`${curl} --compressed --include '${keys}?prefix=a'`);
    assert.match(listing, /^HTTP\/2 200/);
    assert.match(listing, /^content-encoding: gzip/m);
    assert.match(listing, /"a\/\/b"/);
    const longest = encodeURIComponent("é".repeat(limits.requests.keyBytes / 2));
    await shell.run(`${curl} --fail -X PUT --data-binary 1 ${keys}/${longest}`);
  },

  async "streams with the defaults of nginx"({ shell, site }) {
    await using nginx = await startNginx(site, manualConfiguration.replaceAll(/proxy_(?!pass).*/g, ""));
    const url = `${nginx.url}/ns/streams`;
    const follow = `${curl} --no-buffer --compressed --max-time 60`;
    const ownWatch = shell.start(`${follow} '${url}/watch?key=a'`);
    const etcdWatch = shell.start(`${follow} --json '{"create_request":{"key":"${btoa("a")}"}}' ${url}/v3/watch`);
    await ownWatch.prints(/ready/);
    await etcdWatch.prints(/created/);
    await shell.run(`${curl} --fail -X PUT --data-binary blue ${url}/kv/a`);
    await ownWatch.prints(/blue/);
    await etcdWatch.prints(new RegExp(btoa("blue")));
    await ownWatch.stop();
    await etcdWatch.stop();
  },

  async "the doctor"({ operator }) {
    await operator.run("synod doctor --timeout 300");
  },

  async "a backup and its restore"({ operator }) {
    const largest = "x".repeat(limits.requests.valueBytes);
    operator.write("largest", largest);
    await operator.run(`${curl} --fail -X PUT --data-binary @largest $SYNOD_URL/ns/saved/kv/large`);
    await operator.run("synod backup backups --namespace saved");
    await operator.run("synod restore backups --from saved --namespace restored");
    assert.equal((await operator.run(`${curl} $SYNOD_URL/ns/restored/kv/large`)).length, largest.length);
  },
};

/** These follow `working`. The short run leaves them out. */
export const lengthy: Scenarios = {
  async "Python's offset at a round trip of 40 ms"({ shell }) {
    await using distant = await Relay.to(urlOf(shell), { roundTripMs: 40 });
    // Both clocks are this machine's. Load can spoil some runs, but a measured handshake would spoil all.
    const offsets: number[] = [];
    while (!offsets.some((offset) => Math.abs(offset) <= 5)) {
      assert.ok(offsets.length < 20, `no offset is within 5 ms: ${offsets.join(", ")}`);
      offsets.push(Number(await shell.with({ SYNOD_URL: distant.url }).run("python3 offset.py", /offset (\S+)/)));
    }
    console.log(`        offsets in ms: ${offsets.join(", ")}`);
  },

  async "500 locks at once"({ shell }) {
    await inNamespace(shell, "burst").run("node burst.js ./plain.js");
  },
};
