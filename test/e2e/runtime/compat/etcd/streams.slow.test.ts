/** An etcd watch whose client falls behind by megabytes, through the real objects. */
import { describe, expect, it } from "vitest";
import { freshNamespace, put } from "../../../../runtime/api.ts";
import { b64, Lines } from "./client.ts";

describe("a watch", () => {
  it("gets every event exactly once when it reads slowly", async () => {
    const ns = freshNamespace();
    const create_request = { key: b64("k"), range_end: b64("l") };
    const watch = await Lines.open(`${ns}/v3/watch`, { create_request }, { create_request });
    await watch.result();
    await watch.result();
    const value = new Uint8Array(400 * 1024);
    const count = 14;
    for (let at = 0; at < count; at += 1) await put(`${ns}/kv/k${at}`, value);
    const told = new Map<unknown, unknown[]>();
    const most = (): number => Math.min(...[undefined, "1"].map((id) => told.get(id)?.length ?? 0));
    while (most() < count) {
      const { watch_id: id, events } = await watch.result();
      const revisions = (events as { kv: { mod_revision: string } }[]).map(({ kv: { mod_revision: at } }) =>
        Number(at),
      );
      told.set(id, [...(told.get(id) ?? []), ...revisions]);
    }
    const expected = Array.from({ length: count }, (_, at) => at + 2);
    expect(told).toEqual(
      new Map([
        [undefined, expected],
        ["1", expected],
      ]),
    );
    await watch.close();
  });
});
