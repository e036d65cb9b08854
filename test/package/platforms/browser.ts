/** Opens a page in the Chromium of this machine. */
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { chromium, type Page } from "playwright-core";
import { onTestFinished } from "vitest";
import { served } from "../../support/served.ts";
import { onPath } from "./project.ts";

export async function openPage(): Promise<Page> {
  const executablePath = process.env["SYNOD_CHROMIUM"] ?? onPath("chromium");
  if (executablePath === undefined) throw new Error("install Debian's package chromium, or set SYNOD_CHROMIUM");

  // The browser's own services must not leave this machine.
  const args = ["--disable-quic", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];
  const browser = await chromium.launch({ executablePath, args });
  onTestFinished(async () => browser.close());
  return browser.newPage({ viewport: { width: 800, height: 500 } });
}

/** Also serves a project's files on loopback. */
export async function browse(project: string): Promise<{ readonly page: Page; readonly origin: string }> {
  const files = await served(
    createServer(({ url = "" }, response) => {
      const { pathname } = new URL(url, "http://localhost");
      response.setHeader("content-type", pathname.endsWith(".js") ? "text/javascript" : "text/html");
      readFile(join(project, pathname)).then(
        (bytes) => response.end(bytes),
        () => response.writeHead(404).end(),
      );
    }),
  );
  onTestFinished(files.stop);
  return { page: await openPage(), origin: files.url };
}
