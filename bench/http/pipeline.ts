/**
 * Measures one pipeline client (`src/client/pipeline.ts`), which keeps a fixed number of puts in flight on one
 * WebSocket. Only Synod has this API.
 */
import { Pipeline } from "../../src/client/pipeline.ts";
import { median } from "../../test/support/measuring/report.ts";
import { keyCount, keyOf, valueOf } from "./loads.ts";
import type { Answered } from "./wrk.ts";

const pipelinedPuts = 1_000;

/** @throws {PipelineError} when a put fails. */
export async function pipeline(url: string, seconds: number): Promise<Answered> {
  const client = new Pipeline({ url, window: pipelinedPuts });
  const took: number[] = [];
  const begun = performance.now();
  const end = begun + seconds * 1_000;
  const one = async (first: number): Promise<void> => {
    for (let index = first; performance.now() < end; index += pipelinedPuts) {
      const key = keyOf(index % keyCount);
      const sent = performance.now();
      await client.put(key, valueOf(key));
      took.push(performance.now() - sent);
    }
  };
  try {
    await Promise.all(Array.from({ length: pipelinedPuts }, async (_, first) => one(first)));
  } finally {
    client.close();
  }
  const perSecond = (took.length * 1_000) / (performance.now() - begun);
  return { operations: took.length, perSecond, p50Ms: median(took) };
}
