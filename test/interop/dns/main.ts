/**
 * `npm run suite -- dns`: callers use the manual's recipes for DNS while instances change and Synod fails. This file runs
 * `scenarios.ts` in a network namespace that has only loopback, so that no resolver can ask a root server. The manual's
 * ports are free there, and all processes end with the namespace. Needs Linux with user namespaces.
 */
import { join } from "node:path";
import { leaveDeveloperSettings } from "../../support/developer-settings.ts";
import { hasProgram } from "../../support/missing.ts";
import { runWithoutNetwork } from "../../support/network-namespace.ts";

// Only root has the daemons on the PATH.
process.env["PATH"] += ":/usr/sbin";
leaveDeveloperSettings();

const debianPackages = {
  dig: "bind9-dnsutils",
  dnsmasq: "dnsmasq-base",
  haproxy: "haproxy",
  ip: "iproute2",
  nginx: "nginx",
  unbound: "unbound",
};

if (Object.entries(debianPackages).every(([program, name]) => hasProgram(program, name))) {
  process.exitCode = runWithoutNetwork(join(import.meta.dirname, "scenarios.ts"));
}
