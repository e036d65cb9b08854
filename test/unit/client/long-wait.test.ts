/** A wait that takes several requests. */
import { expect, it } from "vitest";
import { scripted } from "./scripted-server.ts";

it("continues while a run is being cancelled", async () => {
  const { client } = scripted(...["running", "cancelling", "cancelled"].map((state) => () => ({ id: "w:1-0", state })));
  expect(await client.run("w:1-0").get({ wait: 3600 })).toMatchObject({ state: "cancelled" });
});
