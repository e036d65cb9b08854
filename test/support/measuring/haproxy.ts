/** Runs Debian's HAProxy with the manual's configuration, of which only the addresses are replaced. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findPort } from "../../../src/launcher/ports.ts";
import { eventually } from "../processes/gateway.ts";
import type { Resources } from "./resources.ts";

/** Only root has this folder on the PATH. */
export const haproxyProgram = "/usr/sbin/haproxy";

/** @param upstream the URL of Synod. @returns the URL of the proxy. The caller's `Resources` stop it. */
export async function startHaproxy(resources: Resources, upstream: string): Promise<string> {
  const page = readFileSync(join(import.meta.dirname, "../../../docs/operating/self-hosting.md"), "utf8");
  const manual = /^```haproxy\n([^]*?)^```$/m.exec(page)?.[1] ?? "";
  const address = `127.0.0.1:${await findPort()}`;
  const file = join(resources.directory, "haproxy.cfg");
  writeFileSync(file, manual.replace("127.0.0.1:8788", address).replaceAll("127.0.0.1:8787", new URL(upstream).host));
  resources.spawn(haproxyProgram, ["-db", "-f", file], ["ignore", "ignore", "inherit"], "SIGKILL");
  await eventually("HAProxy", async () => ((await fetch(`http://${address}/livez`)).ok ? true : null));
  return `http://${address}`;
}
