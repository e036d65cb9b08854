/** What the manual returns from loaders and actions. SvelteKit, Astro and Nuxt pass such data to a page with devalue. */
import { stripTypeScriptTypes } from "node:module";
import { parse, stringify } from "devalue";
import { describe, expect, it, vi } from "vitest";
import type { Synod } from "../../../src/client/index.ts";
import { blocksOf } from "../support/manual-page.ts";
import { createFixture } from "./fixture.ts";

interface Lunch {
  readonly loadLunch: (synod: Synod) => Promise<unknown>;
  readonly proposeLunch: (synod: Synod, form: FormData) => Promise<unknown>;
}

interface Orders {
  readonly actionOf: (synod: Synod) => (order: string, outcome: string) => Promise<unknown>;
}

/** Imports the block of a guide that declares the function `name`. */
async function importBlock<Module>(guide: string, name: string, complete = (code: string) => code): Promise<Module> {
  const block = blocksOf(`docs/guides/${guide}`).find(({ text }) => text.includes(`function ${name}(`));
  const code = complete(stripTypeScriptTypes(block?.text ?? ""));
  return (await import(`data:text/javascript,${encodeURIComponent(code)}`)) as Module;
}

const { loadLunch, proposeLunch } = await importBlock<Lunch>("frameworks.md", "loadLunch");

const inPage = (data: unknown): unknown => parse(stringify(data));

function formWith(dish: string): FormData {
  const form = new FormData();
  form.set("dish", dish);
  return form;
}

const kitchen = { address: "127.0.0.1", port: 80, ttl: 3_600, meta: { floor: "2" } };

describe("the lunch page of the guide for frameworks", () => {
  it("gets only the names of the kitchens from its loader", async () => {
    const { other: synod, ask } = await createFixture();
    await ask("PUT", "/services/kitchen/north", kitchen);

    expect(inPage(await loadLunch(synod))).toEqual({
      dishes: ["soup", "salad"],
      kitchens: [{ instance: "north" }],
      msLeft: expect.any(Number) as number,
    });
  });

  it("stores no unknown dish", async () => {
    const { other: synod } = await createFixture();
    await expect(proposeLunch(synod, formWith("gravel"))).rejects.toThrow("unknown dish");
    expect(inPage(await proposeLunch(synod, formWith("soup")))).toEqual({ value: "soup", yours: true });
  });

  it("has one winner for each day", async () => {
    const { other: synod } = await createFixture();
    const proposeAt = async (time: string, dish: string): Promise<unknown> => {
      vi.spyOn(synod, "now").mockResolvedValue({ earliest: Date.parse(time), latest: Date.parse(time) });
      return proposeLunch(synod, formWith(dish));
    };

    expect(await proposeAt("2030-05-01T00:00:00Z", "soup")).toEqual({ value: "soup", yours: true });
    expect(await proposeAt("2030-05-01T23:59:59Z", "salad")).toEqual({ value: "soup", yours: false });
    expect(await proposeAt("2030-05-02T00:00:00Z", "salad")).toEqual({ value: "salad", yours: true });
  });
});

describe("data for a page", () => {
  it("the result of the action in the guide for decisions passes", async () => {
    const { other: synod } = await createFixture();
    const withClient = (code: string): string => `export const actionOf = (synod) => ${code}`;
    const { actionOf } = await importBlock<Orders>("decisions.md", "action", withClient);
    expect(inPage(await actionOf(synod)("7", "shipped"))).toEqual({ value: "shipped", yours: true });
  });

  it("instances pass", async () => {
    const { other: synod, ask } = await createFixture();
    await ask("PUT", "/services/kitchen/north", kitchen);

    const instances = await synod.service("kitchen").instances();
    expect(instances).toMatchObject([kitchen]);
    expect(inPage(instances)).toEqual(instances);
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
