/** Clients that speak HTTP without the library, and keep nothing of what they read. */
import { url, type Client, type Pace, type Site } from "./site.ts";

export const fast: Pace = (bytes) => bytes / 10_000;
export const slow: Pace = (bytes) => bytes / 200;

/** A fast client that pauses once in each response, after 50 kB. */
export const pausing =
  (ms: number): Pace =>
  (bytes, before) =>
    before <= 50_000 && before + bytes > 50_000 ? ms : fast(bytes, before);

export const stalled: Pace = pausing(3_600_000);

const decoder = new TextDecoder();

/** @param line such as `PUT /kv/a`. */
export function requestOf(line: string, body?: object | string): Request {
  const [method = "", path = ""] = line.split(" ");
  if (typeof body !== "object") return new Request(url + path, { method, body: body ?? null });
  return new Request(url + path, {
    method,
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
}

/** Sends a request that no figure counts. @throws {Error} unless it succeeds. */
export async function must(site: Site, line: string, body?: object | string): Promise<string> {
  const tally = { connections: 0, refusals: 0, cutOff: 0 };
  const response = await site.fetch({ tally, pace: fast }, requestOf(line, body));
  const text = await response.text();
  if (!response.ok) throw new Error(`${line} has failed: ${text}`);
  return text;
}

/** @returns a function that takes the chunks of a response, and returns how often `word` has occurred so far. */
export function counterOf(word: string): (text: string) => number {
  let [count, tail] = [0, ""];
  return (text) => {
    const joined = tail + text;
    count += joined.split(word).length - 1;
    tail = Buffer.from(joined.slice(1 - word.length)).toString();
    return count;
  };
}

/** Reads a response until `isDone` returns true for a chunk. @returns whether it has. */
export async function readUntil(response: Response, isDone: (text: string) => boolean): Promise<boolean> {
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  const readChunk = async (): Promise<"done" | "ended" | "more"> => {
    const chunk = await reader.read().catch(() => null);
    if (chunk === null || chunk.done) return "ended";
    return isDone(decoder.decode(chunk.value)) ? "done" : "more";
  };

  let state = await readChunk();
  while (state === "more") state = await readChunk();
  if (state === "done") await reader.cancel();
  return state === "done";
}

/** Follows Server-Sent Events until `isDone` returns true for a chunk. Reconnects as an `EventSource` does. */
export async function followEvents(
  site: Site,
  client: Client,
  path: string,
  isDone: (text: string) => boolean = () => false,
): Promise<void> {
  const headers = new Headers();
  let retryMs = 1_000;
  const take = (text: string): boolean => {
    retryMs = Number(/^retry: (\d+)/.exec(text)?.[1] ?? retryMs);
    // Only a complete event moves the position. It is copied, because a match would keep the whole text in memory.
    const id = [...text.matchAll(/"next":"([^"]+)"\}\n\n/g)].at(-1)?.[1];
    if (id !== undefined) headers.set("last-event-id", Buffer.from(id).toString());
    return isDone(text);
  };

  while (!(await readUntil(await site.fetch(client, new Request(url + path, { headers })), take)))
    await site.sleep(retryMs);
}

/** Watches a prefix through etcd's API, until `isDone` returns true for a chunk. @param revision 0: from now on. */
export async function watchEtcd(
  site: Site,
  client: Client,
  prefix: string,
  revision: number,
  isDone: (text: string) => boolean = () => false,
): Promise<void> {
  const create = { key: btoa(prefix), range_end: btoa(`${prefix}~`), start_revision: revision };
  await readUntil(await site.fetch(client, requestOf("POST /v3/watch", { create_request: create })), isDone);
}
