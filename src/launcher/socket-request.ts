/**
 * Sends one HTTP request to a local runtime over a socket of its own. A test may have replaced `fetch` and `node:http`
 * with mocks, and `fetch` gives up after 300 s.
 */
import { Socket } from "node:net";

/** Sends a POST if there is a body, and otherwise a GET. Reads the response's body only if its length is stated. */
export async function socketRequest(
  address: string,
  { body, timeoutMs = 0 }: { readonly body?: string; readonly timeoutMs?: number },
): Promise<{ readonly status: number; readonly text: string }> {
  const { host, hostname, port, pathname } = new URL(address);
  const socket = new Socket().connect(Number(port || 80), hostname.replaceAll(/[[\]]/g, ""));
  socket.setTimeout(timeoutMs, () => socket.destroy(new Error(`no response within ${timeoutMs / 1000} s`)));
  const start = `${body === undefined ? "GET" : "POST"} ${pathname} HTTP/1.1\r\nhost: ${host}`;
  socket.write(`${start}\r\ncontent-length: ${Buffer.byteLength(body ?? "")}\r\n\r\n${body ?? ""}`);
  let received = "";
  for await (const chunk of socket.setEncoding("utf8")) {
    received += chunk as string;
    const [, status, head = "", text = ""] = /^HTTP\S+ (\d+)(.*?)\r\n\r\n(.*)/s.exec(received) ?? [];
    const length = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
    if (status !== undefined && Buffer.byteLength(text) >= length) return { status: Number(status), text };
  }
  throw new Error(`${host} closed the connection without a response`);
}
