/** Runs Debian's nginx on loopback. Of the manual's configuration, only addresses and paths are replaced. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { until } from "../../../scripts/package/new-project.ts";
import { blocksOf } from "../../e2e/support/manual-page.ts";
import type { Certificate } from "../../support/certificates.ts";
import { served } from "../../support/served.ts";

/** Only root has this folder on the PATH. */
export const nginxProgram = "/usr/sbin/nginx";

export const manualConfiguration: string =
  blocksOf("docs/operating/self-hosting.md").find(({ kind }) => kind === "nginx")?.text ?? "";

export interface Nginx extends AsyncDisposable {
  readonly url: string;
  /** Resolves when the old worker process has exited, and so all its connections are closed. */
  readonly reload: () => Promise<void>;
}

export interface Site {
  /** Gets a folder with the files of nginx. */
  readonly directory: string;
  readonly certificate: Certificate;
  /** The URL of Synod. */
  readonly upstream: string;
}

function replaced(text: string, replacements: Readonly<Record<string, string>>): string {
  return Object.entries(replacements).reduce((result, [from, to]) => {
    assert.ok(result.includes(from), `the configuration of nginx lacks "${from}"`);
    return result.replace(from, to);
  }, text);
}

/** nginx cannot choose a port itself. */
async function freeAddress(): Promise<string> {
  const { url, stop } = await served(createServer());
  await stop();
  return new URL(url).host;
}

export async function startNginx(site: Site, configuration: string = manualConfiguration): Promise<Nginx> {
  const prefix = mkdtempSync(join(site.directory, "nginx-"));
  const address = await freeAddress();
  const temporaryPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((use) => `${use}_temp_path ${use};`);
  const local = replaced(configuration, {
    "listen 443": `listen ${address}`,
    "http://127.0.0.1:8787": site.upstream,
    "/etc/ssl/synod.pem": site.certificate.certFile,
    "/etc/ssl/private/synod.key": site.certificate.keyFile,
    "/run/nginx.pid": "nginx.pid",
    "http {": `http { access_log off; ${temporaryPaths.join(" ")}`,
  });
  writeFileSync(join(prefix, "nginx.conf"), local);

  const flags = ["-p", prefix, "-c", "nginx.conf", "-e", "stderr", "-g", "daemon off; error_log error.log notice;"];
  const child = spawn(nginxProgram, flags, { stdio: ["ignore", "ignore", "inherit"] });
  const exited = once(child, "exit");
  const stop = (): void => void child.kill("SIGTERM");
  process.prependListener("exit", stop);
  await until("nginx", async () => {
    assert.equal(child.exitCode, null, "nginx has exited");
    return existsSync(join(prefix, "nginx.pid"));
  });

  const exitedWorkers = (): number =>
    readFileSync(join(prefix, "error.log"), "utf8").match(/worker process \d+ exited/g)?.length ?? 0;
  return {
    url: `https://${address}`,
    async reload() {
      const before = exitedWorkers();
      child.kill("SIGHUP");
      await until("the reload of nginx", async () => exitedWorkers() > before);
    },
    async [Symbol.asyncDispose]() {
      stop();
      await exited;
    },
  };
}
