/** The test of connections with Node's own `fetch` and real sockets, in the case that no model of them shows. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createSecureServer } from "node:http2";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { expect, it, onTestFinished, vi } from "vitest";
import { nodeTester } from "../../../src/client/transport/connections/node.ts";
import { connectionLimits } from "../../../src/support/limits/connections.ts";
import { certificateAuthority, type Certificate } from "../../support/certificates.ts";

/** More than the kernel's buffers hold. */
const uploadBytes = 40_000_000;

function trustedCertificate(): Certificate {
  const directory = mkdtempSync(join(tmpdir(), "synod-"));
  const authority = certificateAuthority(directory);
  const certificate = authority.issue();
  rmSync(directory, { recursive: true });

  const before = getCACertificates();
  setDefaultCACertificates([authority.cert]);
  onTestFinished(() => setDefaultCACertificates(before));
  return certificate;
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Its flow control lets a whole upload leave at once. It responds with the client's port. @returns its own port. */
async function startServer(): Promise<number> {
  const options = { ...trustedCertificate(), settings: { initialWindowSize: 2 * uploadBytes } };
  const server = createSecureServer(options, (request, response) => response.end(String(request.socket.remotePort)));
  server.on("session", (session) => session.setLocalWindowSize(2 * uploadBytes));
  return listen(server);
}

/** A relay that stops reading when its connections die, so that the sender's buffer fills. */
async function startRelay(port: number): Promise<{ url: URL; silence: () => void }> {
  const sockets: Socket[] = [];
  const relay = createServer((client) => {
    const server = connect(port, "127.0.0.1");
    for (const socket of [client, server]) sockets.push(socket.on("error", () => undefined));
    client.pipe(server).pipe(client);
  });
  onTestFinished(() => sockets.forEach((socket) => socket.destroy()));

  const url = new URL(`https://127.0.0.1:${await listen(relay)}`);
  return { url, silence: () => sockets.forEach((socket) => socket.unpipe().pause()) };
}

it("[G53] a dead connection whose send buffer is full is replaced", async () => {
  // Otherwise the upload would get over 20 minutes.
  const uploadSpeed = vi.spyOn(connectionLimits as { slowBytesPerMs: number }, "slowBytesPerMs", "get");
  uploadSpeed.mockReturnValue(Infinity);
  onTestFinished(() => uploadSpeed.mockRestore());

  const { url, silence } = await startRelay(await startServer());
  const tester = nodeTester(url);
  const stopFollowing = tester?.follow?.();
  onTestFinished(() => stopFollowing?.());
  const portOfConnection = async (): Promise<string> => (await fetch(url)).text();
  const firstPort = await portOfConnection();
  silence();

  // A late byte from before the death ends one test, so each is followed by another.
  const tests = setInterval(() => tester?.test(0), 200);
  onTestFinished(() => clearInterval(tests));
  const upload = fetch(url, { method: "PUT", body: new Uint8Array(uploadBytes) });
  await expect(upload).rejects.toMatchObject({
    cause: { message: expect.stringContaining("did not answer a PING") as unknown },
  });
  clearInterval(tests);

  expect(await portOfConnection()).not.toBe(firstPort);
});
