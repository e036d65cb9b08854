/** Keeps a configuration in memory, and applies each change at once. */
import { Synod } from "synod";

const synod = new Synod(process.env["SYNOD_URL"] ?? "http://127.0.0.1:8787", { token: process.env["SYNOD_TOKEN"] });
const configuration = await synod.mirror("config/");

for await (const _ of configuration.changes()) {
  console.log(JSON.stringify(Object.fromEntries([...configuration].map(([key, entry]) => [key, entry.text()]))));
}
