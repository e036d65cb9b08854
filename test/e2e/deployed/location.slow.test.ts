/** Which replica an app calls, for a visitor in Frankfurt and without `SYNOD_HOME`. */
import { describe, expect, it } from "vitest";
import { sources, useApp } from "./app.ts";

describe.each(sources)("an app with %s", (source) => {
  const app = useApp(source);

  it.each([
    ["traced-near", "?near", "weur"],
    ["traced-plain", "", "wnam"],
  ])("reads %s%s in %s", async (key, query, region) => {
    await app.ask(`/visit/${key}${query}`);
    expect(await app.ask(`/first-called/${key}`)).toBe(region);
  });

  it("serves its API from the nearest region", async () => {
    await app.client("shop-api").get("traced-api");
    expect(await app.ask("/first-called/traced-api")).toBe("weur");
  });

  it("gives a handler a client that calls the region of its job", async () => {
    const synod = app.client("shop-handler");
    const job = await synod.job((await synod.enqueue("reads", null)).id, { wait: 60 });
    expect(job?.history?.[0]?.worker).toBe(`push/${String(await app.ask("/first-called/traced-handler"))}`);
  });
});
