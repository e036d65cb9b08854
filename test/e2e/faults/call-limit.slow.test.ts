/**
 * The platform limits the calls of one request. With a small limit, streams end by themselves before it is reached, and
 * clients that continue at the last position miss nothing.
 */
import { afterAll, beforeAll, expect, it } from "vitest";
import { Pipeline } from "../../../src/client/pipeline.ts";
import { servedSynod, type Served } from "../../support/served.ts";

const writes = 130;
let synod: Served;

beforeAll(async () => {
  synod = await servedSynod({ environment: { SYNOD_SUBREQUESTS: "200" } });
});
afterAll(async () => synod.stop());

/** @returns the streams that were needed until all writes were reported, and the reported keys in their order. */
async function followed(
  prefix: string,
  open: (last: string | null) => Promise<Response>,
  read: (line: string) => { readonly keys: readonly string[]; readonly place: string | null },
) {
  const keys: string[] = [];
  let streams = 0;
  let place: string | null = null;
  while (keys.length < writes) {
    streams += 1;
    const { body, status } = await open(place);
    expect(status).toBe(200);
    let rest = "";
    for await (const text of (body ?? new ReadableStream<Uint8Array>()).pipeThrough(new TextDecoderStream())) {
      const lines = `${rest}${text}`.split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        const told = read(line);
        // The same key again: nothing had been reported yet when the next write began.
        keys.push(...told.keys.filter((key) => key !== keys.at(-1)));
        place = told.place ?? place;
      }
      if (keys.length >= writes) break;
      // One write for each answer, so that each needs a call of its own.
      if (lines.length > 0) await fetch(`${synod.url}/kv/${prefix}${keys.length}`, { method: "PUT", body: "x" });
    }
  }
  return { streams, keys };
}

const expected = (prefix: string): readonly string[] => Array.from({ length: writes }, (_, at) => `${prefix}${at}`);

it("an event stream ends in time, and continues with the last event's id", async () => {
  const { streams, keys } = await followed(
    "a",
    async (last) => fetch(`${synod.url}/watch?prefix=a`, last === null ? {} : { headers: { "last-event-id": last } }),
    (line) => {
      if (line.startsWith("id: ")) return { keys: [], place: line.slice(4) };
      const { events = [] } = (line.startsWith("data: ") ? JSON.parse(line.slice(6)) : {}) as {
        readonly events?: readonly { readonly key: string }[];
      };
      return { keys: events.map(({ key }) => key), place: null };
    },
  );
  expect(keys).toEqual(expected("a"));
  expect(streams).toBeGreaterThan(1);
});

it("so does etcd's watch, which continues after the last revision", async () => {
  const { streams, keys } = await followed(
    "b",
    async (last) => {
      const start = last === null ? {} : { start_revision: String(Number(last) + 1) };
      const create_request = { key: btoa("b"), range_end: btoa("c"), ...start };
      return fetch(`${synod.url}/v3/watch`, { method: "POST", body: JSON.stringify({ create_request }) });
    },
    (line) => {
      if (line.trim() === "") return { keys: [], place: null };
      const { result } = JSON.parse(line) as {
        readonly result: {
          readonly header: { readonly revision: string };
          readonly created?: boolean;
          readonly events?: readonly { readonly kv: { readonly key: string } }[];
        };
      };
      const place = result.created === true ? null : result.header.revision;
      return { keys: (result.events ?? []).map(({ kv }) => atob(kv.key)), place };
    },
  );
  expect(keys).toEqual(expected("b"));
  expect(streams).toBeGreaterThan(1);
});

it("a pipeline continues on another socket", async () => {
  const pipeline = new Pipeline({ url: synod.url });
  for (let i = 0; i < writes; i += 1) expect(await pipeline.put("c", String(i))).toMatchObject({ version: i + 1 });
  pipeline.close();
});
