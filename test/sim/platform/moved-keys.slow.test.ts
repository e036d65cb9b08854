/** After a move, no region shows the old keys to a wider list, or keeps their watches open. */
import { expect, it, onTestFinished } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import { World } from "../world.ts";
import { Stage } from "./stage.ts";

const move = { method: "PUT", path: "/moves?prefix=b/", body: { to: "shop", state: "moved" } };

async function stageWith(keys: readonly string[]): Promise<Stage> {
  for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
  const stage = new Stage(new World(1));
  for (const key of keys) await stage.call({ method: "PUT", path: `/kv/${key}`, body: {} }, "wnam");
  return stage;
}

it("[O11] the pages of a wider list skip the moved keys, whatever their size", async () => {
  const stage = await stageWith(["a", "b/1", "b/2", "b/3", "b0", "c"]);
  await stage.call(move);
  for (const query of [1, 2, 3, 5].flatMap((limit) => [`limit=${limit}`, `limit=${limit}&keysOnly=true`])) {
    const found: string[] = [];
    for (let rest: string | null = ""; rest !== null;) {
      const { keys, cursor } = await stage.call({ method: "GET", path: `/kv?${query}${rest}` });
      found.push(...(keys as readonly { readonly key: string }[]).map(({ key }) => key));
      rest = typeof cursor === "string" ? `&cursor=${cursor}` : null;
    }
    expect(found, "[O11] a wider list has only the other keys").toEqual(["a", "b0", "c"]);
  }
});

it("[O11] watches that share a feed end if their own keys move", async () => {
  const stage = await stageWith(["a"]);
  const moving = Array.from({ length: 2 * limits.watches.feedFilters }, (_, at) => `b/${at}`);
  const ended: string[] = [];
  for (const key of ["a", ...moving]) {
    stage.send("wnam", { method: "GET", path: `/watch?key=${key}` }, (answer) => {
      ended.push(answer?.text.includes("prefix-moved") === true ? key : `${key} without the cause`);
    });
  }
  await stage.pass(12_000);
  await stage.call(move);
  await stage.pass(3_000);
  expect(ended.toSorted(), "[O11] the watches of moved keys end").toEqual(moving.toSorted());
});
