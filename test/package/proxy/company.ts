/**
 * The scenarios of `npm run suite -- proxy --squid`: an employee follows the manual behind a company's proxy. `main.ts`
 * runs this file without a network. Its argument is the project with the installed package.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { until } from "../../../scripts/package/new-project.ts";
import { Shell, withServer } from "../installed/installation.ts";
import { certificateAuthority } from "../../support/certificates.ts";
import { EtcdCalls } from "../../support/etcd-calls.ts";
import { assertNoNetwork } from "../../support/network-namespace.ts";
import { served } from "../../support/served.ts";
import { startNginx } from "./nginx.ts";
import { squid, startSquid } from "./squid.ts";

assertNoNetwork();

const guide = readFileSync(join(import.meta.dirname, "../../../docs/guides/client.md"), "utf8");
const inGuide = (pattern: RegExp): string => pattern.exec(guide)?.[1] ?? assert.fail(`the guide lacks ${pattern}`);
const manual = {
  proxyUrl: inGuide(/^export HTTPS_PROXY=(\S+)$/m),
  optIn: `env ${inGuide(/^(NODE_USE_ENV_PROXY=1 .*) synod doctor$/m)}`,
  dispatcher: inGuide(/`(setGlobalDispatcher\(new EnvHttpProxyAgent.*?)`/),
};

/** The variables that a company sets on its machines. */
function withProxy(shell: Shell, password: string = squid.password): Shell {
  const url = manual.proxyUrl
    .replace("USER:PASSWORD", `${squid.user}:${encodeURIComponent(password)}`)
    .replace("HOST:PORT", squid.address);
  return shell.with({ HTTPS_PROXY: url, HTTP_PROXY: url, http_proxy: url, NO_PROXY: "127.0.0.0/8" });
}

const withoutPassword = (output: string): void => assert.doesNotMatch(output, /s3cret/);

async function fails(shell: Shell, line: string, expected: RegExp): Promise<void> {
  withoutPassword(await shell.run(`sh -c '! ${line} 2>&1'`, new RegExp(`^(?=[^]*${expected.source})([^]*)`)));
}

async function startEtcdBridge(shell: Shell) {
  shell.write("token", shell.env["SYNOD_TOKEN"] ?? "");
  const bridge = shell.start(`${manual.optIn} synod etcd --token-file token --listen 127.0.0.1:0 --from $SYNOD_URL`);
  return { bridge, etcd: new EtcdCalls(await bridge.prints(/ on \S*(127\.0\.0\.1:\d+)/)) };
}

const put = { key: btoa("colour"), value: btoa("blue") };

interface Setting {
  /** Has the company's variables. */
  readonly current: Shell;
  /** Synod's address on loopback. */
  readonly localUrl: string;
}

const scenarios: Readonly<Record<string, (setting: Setting) => Promise<void>>> = {
  async "the doctor passes"({ current }) {
    await current.run(`${manual.optIn} synod doctor`, /\n0 failed/);
  },

  async "the doctor names a missing opt-in"({ current }) {
    await fails(current, "synod doctor", /set NODE_USE_ENV_PROXY=1.*\n.*Through a company's proxy/);
  },

  async "a wrong password"({ current }) {
    const cause = /the proxy in HTTPS_PROXY answered 407: check the login/;
    for (const command of ["doctor", "kv put a b", "lock a -- true", "time"]) {
      await fails(withProxy(current, "s3cret@old"), `${manual.optIn} synod ${command}`, cause);
    }
    await fails(withProxy(current, "s3cret@old"), `${manual.optIn} node private-instance.js ./dispatcher.js`, cause);
  },

  async "a host that the proxy refuses"({ current }) {
    const elsewhere = current.with({ SYNOD_URL: "https://localhost" });
    await fails(elsewhere, `${manual.optIn} synod kv put a b`, /answered 403: let it allow this host/);
  },

  async "a proxy's URL without a scheme shows no password"({ current }) {
    const schemeless = current.with({ HTTPS_PROXY: `${squid.user}:s3cret@${squid.address}` });
    await fails(schemeless, `${manual.optIn} synod doctor`, /Invalid URL/);
  },

  async "service.fetch reaches a private instance"({ current }) {
    await current.run(`${manual.optIn} node private-instance.js ./plain.js`, /^200$/);
    await current.run(`${manual.optIn} node private-instance.js ./dispatcher.js`, /^200$/);
    // Without the manual's empty variables, the proxy answers for the instance.
    await current.run("env NODE_USE_ENV_PROXY=1 node private-instance.js ./plain.js", /^403$/);
  },

  async "a local Synod needs no change"({ current, localUrl }) {
    const local = current.with({ SYNOD_URL: localUrl });
    await local.run("synod kv put a b");
    await local.run(`${manual.optIn} synod kv put a b`);
  },

  async "the bridge for etcd writes and watches"({ current }) {
    const { bridge, etcd } = await startEtcdBridge(current);
    const watch = etcd.open("Watch", [{ create_request: { key: put.key } }]);
    await until("etcd's watch", async () => watch.received.length > 0);

    await etcd.call("Put", put);
    await until("etcd's event", async () => JSON.stringify(watch.received).includes(put.value));
    await bridge.stop();
  },

  async "the bridge for etcd logs a wrong password"({ current }) {
    const { bridge, etcd } = await startEtcdBridge(withProxy(current, "s3cret@old"));
    await assert.rejects(etcd.call("Put", put));
    withoutPassword(await bridge.prints(/^[^]*the proxy in HTTPS_PROXY answered 407[^]*/));
    await bridge.stop();
  },

  async "a health check takes no proxy"({ current }) {
    const { url } = await served(createServer((_, response) => response.end()));
    current.write(
      "checked.json",
      JSON.stringify({ address: "127.0.0.1", port: 80, checks: [{ kind: "http", url, interval: 5 }] }),
    );
    await current.run(`${manual.optIn} synod instance put checked checked-1 checked.json`);

    const checker = current.start("env NODE_USE_ENV_PROXY=1 synod check --address 127.0.0.1");
    await checker.prints(/running 1 check/);
    // Without `--health any`, the command fails until the check has reported its first result.
    const lookup = `${manual.optIn} synod services checked --json --health any`;
    await until("a passing check", async () => (await current.run(lookup)).includes('"status":"passing"'));
    await checker.stop();
  },
};

const [directory = ""] = process.argv.slice(2);
const inherited = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
const project = new Shell(directory, Object.fromEntries(inherited));
project.write(
  "dispatcher.js",
  `import { EnvHttpProxyAgent, setGlobalDispatcher } from "undici";\n${manual.dispatcher};\nexport * from "./plain.js";`,
);

await startSquid(directory);
await withServer(project, "", async (direct) => {
  const localUrl = direct.env["SYNOD_URL"] ?? "";
  const authority = certificateAuthority(directory);
  const certificate = authority.issue({ names: [squid.allowedHost] });
  await using nginx = await startNginx({ directory, certificate, upstream: localUrl });

  const SYNOD_URL = nginx.url.replace("127.0.0.1", squid.allowedHost);
  const current = withProxy(direct.with({ SYNOD_URL, NODE_EXTRA_CA_CERTS: authority.certFile }));

  for (const [name, scenario] of Object.entries(scenarios)) {
    try {
      await scenario({ current, localUrl });
      console.log(`ok      ${name}`);
    } catch (error) {
      console.log(`FAILED  ${name}: ${error instanceof Error ? error.message : String(error)}`);
      process.exitCode = 1;
    }
  }
});
// This is the first process of its namespace, so all others end with it.
process.exit();
