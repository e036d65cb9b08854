/** Starts the bridge, the resolvers and the proxies with the manual's text. Adds only where each one listens and writes. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { makeScratch } from "../../package/machines/scratch.ts";
import { blocksOf } from "../../e2e/support/manual-page.ts";
import { daemon, type Daemon } from "../services/programs.ts";

const root = resolve(import.meta.dirname, "../../..");
const scratch = makeScratch("dns");
const blocks = blocksOf("docs/reference/dns.md");

/** The first group of the pattern, in the first block of the manual that matches. */
function inManual(pattern: RegExp): string {
  const found = blocks.map(({ text }) => pattern.exec(text)?.[1]).find((text) => text !== undefined);
  return found ?? assert.fail(`the manual has no block with ${pattern}`);
}

export const manual = {
  bridge: inManual(/^synod (dns .*) &$/m),
  dnsmasq: inManual(/^# dnsmasq\n([^]*?)\n\n/m),
  unbound: inManual(/^# unbound\n([^]*?)\n\n/m),
  nginx: inManual(/^(server \{[^]*)/),
  haproxy: inManual(/^(resolvers synod[^]*)/),
  drainSeconds:
    /drain\(\{ wait: (\d+) \}\)/.exec(readFileSync(join(root, "docs/guides/services.md"), "utf8"))?.[1] ??
    assert.fail("the guide does not say how long to drain"),
} as const;

export function replaced(text: string, from: string | RegExp, to: string): string {
  const result = text.replace(from, to);
  assert.notEqual(result, text, `the recipe lacks ${from}`);
  return result;
}

/** @returns the path of the new file. */
export function scratchFile(name: string, text: string): string {
  const path = join(scratch, name);
  writeFileSync(path, `${text}\n`);
  return path;
}

export interface Bridge extends Daemon {
  /** Makes a recipe ask this bridge. */
  readonly usedBy: (recipe: string) => string;
}

/** Each recipe gets a bridge of its own, and so sends the first query of an outage, which is the one that waits. */
export async function startBridge(commandLine: string = manual.bridge): Promise<Bridge> {
  const args = replaced(commandLine, ":5300", ":0").split(" ");
  const bridge = daemon(process.execPath, [join(root, "src/cli/main.ts"), ...args]);
  const [, port = ""] = await bridge.says(/answering DNS on 127\.0\.0\.1:(\d+),/);
  return { ...bridge, usedBy: (recipe) => replaced(recipe, "5300", port) };
}

export function startDnsmasq(address: string, recipe: string): Daemon {
  const file = scratchFile("dnsmasq.conf", recipe);
  const local = ["--no-daemon", "--no-resolv", "--bind-interfaces", `--listen-address=${address}`];
  return daemon("dnsmasq", [`--conf-file=${file}`, ...local]);
}

export function startUnbound(address: string, recipe: string): Daemon {
  const local = `
server:
  interface: ${address}
  directory: "${scratch}"
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no`;
  return daemon("unbound", ["-d", "-c", scratchFile("unbound.conf", recipe + local)]);
}

export function startNginx(port: number, recipe: string): Daemon {
  const temporaryPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((use) => `${use}_temp_path ${use};`);
  const configuration = `
daemon off;
pid nginx-${port}.pid;
events {}
http {
  access_log off;
  ${temporaryPaths.join(" ")}
  ${replaced(recipe, "listen 8000", `listen 127.0.0.1:${port}`)}
}`;
  return daemon("nginx", ["-p", scratch, "-e", "stderr", "-c", scratchFile(`nginx-${port}.conf`, configuration)]);
}

export function startHaproxy(port: number, recipe: string): Daemon {
  const configuration = replaced(recipe, "bind :8000", `bind 127.0.0.1:${port}`);
  return daemon("haproxy", ["-db", "-f", scratchFile(`haproxy-${port}.cfg`, configuration)]);
}
