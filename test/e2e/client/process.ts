/** A program that uses the client starts normally, and exits by itself. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { createFixture } from "./fixture.ts";
import { tapOption } from "../../support/runtime-warnings/collector.ts";

const client = resolve(import.meta.dirname, "../../../src/client/index.ts");

const program = `
  import { Synod } from ${JSON.stringify(client)};
  const synod = new Synod(process.env.SYNOD_URL);
  await synod.put("a", "1");
  for await (const change of synod.watch({ key: "a" }, { initial: true })) break;
  await (await synod.lock("a")).release();
  const me = await synod.register("a", { instance: "a", address: "10.0.0.1", port: 1 });
  await me.release();
  console.log((await synod.get("a")).text());
`;

it("a program ends after its last line", async () => {
  const { proxy } = await createFixture();
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    env: { ...process.env, SYNOD_URL: proxy.url, NODE_OPTIONS: tapOption },
  });
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => (printed += String(bytes)));
  const [code] = (await once(child, "close")) as [number | null];
  expect([printed, code]).toEqual(["1\n", 0]);
});
