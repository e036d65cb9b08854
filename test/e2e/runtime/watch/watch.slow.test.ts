/** `/watch` as an event stream that its client often leaves, while several others write. */
import { describe, expect, it } from "vitest";
import { freshNamespace, jsonIn, put } from "../../../runtime/api.ts";
import { remove, Stream } from "../../../runtime/watching.ts";

describe("GET /watch", () => {
  it("[N1] [N3] neither loses nor repeats anything, however often it is left and taken up", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/other`, "x");
    const acknowledged: number[] = [];
    const writer = async (name: string): Promise<void> => {
      for (let i = 0; i < 40; i += 1) {
        const response = i % 5 === 4 ? await remove(ns, `w/${name}`) : await put(`${ns}/kv/w/${name}`, String(i));
        acknowledged.push(Number((await jsonIn(response))["revision"]));
        if (i % 7 === 0) await put(`${ns}/kv/other`, String(i));
      }
    };
    let stream = await Stream.open(ns, "?prefix=w/");
    const writers = Promise.all(["a", "b", "c", "d"].map(writer));
    const told: number[] = [];
    for (let count = 1; told.length < 160; count += 1) {
      const { data } = await stream.changes();
      told.push(Number(data["revision"]));
      if (count % 9 !== 0 || told.length === 160) continue;
      await stream.close();
      // The query has the original start. The header has the position to resume from.
      stream = await Stream.open(ns, `?prefix=w/${count % 2 === 0 ? "&revision=1" : ""}`, stream.lastId);
    }
    await writers;
    expect(told).toEqual(acknowledged.toSorted((a, b) => a - b));
    await stream.close();
  });
});
