/** What the manual returns from loaders and actions. SvelteKit, Astro and Nuxt pass such data to a page with devalue. */
import { stripTypeScriptTypes } from "node:module";
import { parse, stringify } from "devalue";
import { describe, expect, it } from "vitest";
import type { Synod } from "../../../src/client/index.ts";
import { blocksOf } from "../support/manual-page.ts";
import { createFixture } from "./fixture.ts";

interface Lunch {
  readonly loadLunch: (synod: Synod) => Promise<unknown>;
  readonly proposeLunch: (synod: Synod, form: FormData) => Promise<unknown>;
}

async function importLunch(): Promise<Lunch> {
  const block = blocksOf("docs/guides/frameworks.md").find(({ text }) => text.includes("function loadLunch"));
  const code = stripTypeScriptTypes(block?.text ?? "");
  return (await import(`data:text/javascript,${encodeURIComponent(code)}`)) as Lunch;
}

const inPage = (data: unknown): unknown => parse(stringify(data));

describe("data for a page", () => {
  it("the results of the guide's loader and action pass", async () => {
    const { other: synod, ask } = await createFixture();
    const { loadLunch, proposeLunch } = await importLunch();
    await ask("PUT", "/services/kitchen/north", { address: "127.0.0.1", port: 80, ttl: 3_600, meta: { floor: "2" } });

    const loaded = await loadLunch(synod);
    expect(loaded).toMatchObject({ kitchens: [{ instance: "north", meta: { floor: "2" } }] });
    expect(inPage(loaded)).toEqual(loaded);

    const form = new FormData();
    form.set("dish", "soup");
    expect(inPage(await proposeLunch(synod, form))).toEqual({ value: "soup", yours: true });
  });

  it("the times of `now` and of a clock pass", async () => {
    const { other: synod } = await createFixture();
    const clock = await synod.clock({ source: "gateway" });
    for (const time of [await synod.now(), clock.now()]) expect(inPage(time)).toEqual(time);
  });

  it("a decision and an entry do not pass, as the manual warns", async () => {
    const { other: synod } = await createFixture();
    await synod.put("a", "1");
    for (const result of [await synod.decide("a", "1"), await synod.decision("a"), await synod.get("a")]) {
      expect(() => inPage(result)).toThrow("Cannot stringify arbitrary non-POJOs");
    }
  });
});
