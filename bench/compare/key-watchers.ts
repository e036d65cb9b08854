/**
 * The thread of `watched.ts`: one watcher for each key, at all gateways. Posts a message when all are ready, and whenever
 * each has received one more event.
 */
import { get } from "node:http";
import { parentPort, workerData } from "node:worker_threads";
import { keyCount, keyOf } from "./loads.ts";

export interface KeyWatchers {
  readonly bases: readonly string[];
  readonly kind: "event streams" | "WebSockets";
}

const { bases, kind } = workerData as KeyWatchers;
const opening = 50;
let events = 0;

function onText(text: string): void {
  for (let count = text.split('"modRevision"').length - 1; count > 0; count -= 1) {
    events += 1;
    if (events % keyCount === 0) parentPort?.postMessage("told");
  }
}

function openStream(url: string, onReady: () => void): void {
  get(url, { agent: false }, (response) => {
    if (response.statusCode !== 200) throw new Error(`a watch was answered ${response.statusCode}`);
    onReady();
    let rest = "";
    response.setEncoding("utf8").on("data", (text: string) => {
      const end = text.lastIndexOf("\n") + 1;
      if (end > 0) onText(rest + text.slice(0, end));
      rest = end > 0 ? text.slice(end) : rest + text;
    });
  });
}

function openSocket(url: string, onReady: () => void): void {
  const socket = new WebSocket(url.replace("http", "ws"));
  socket.onmessage = ({ data }) => {
    const { type, next } = JSON.parse(String(data)) as { readonly type: string; readonly next: string };
    if (type === "ready") onReady();
    if (type !== "events") return;
    socket.send(JSON.stringify({ type: "ack", next }));
    onText(String(data));
  };
}

const open = kind === "WebSockets" ? openSocket : openStream;
for (let first = 0; first < keyCount; first += opening) {
  const urls = Array.from(
    { length: opening },
    (_, at) => `${bases[(first + at) % bases.length]}/watch?key=${keyOf(first + at)}`,
  );
  await Promise.all(urls.map(async (url) => new Promise<void>((resolve) => open(url, resolve))));
}
parentPort?.postMessage("ready");
