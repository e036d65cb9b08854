// config.mjs: prints each configuration.
import { synod } from "./connect.mjs";

for await (const change of synod.watch({ key: "config" }, { initial: true, relist: true })) {
  if (change.type === "put") console.log(change.entry.text());
}
