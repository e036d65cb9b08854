/** The process of one library. Runs the methods of `Traffic` that its parent names. A failed call ends the process. */
import { openClient } from "./clients.ts";
import { Traffic } from "./traffic.ts";

const opened = JSON.parse(process.argv[2] ?? "") as Parameters<typeof openClient>;
const traffic = new Traffic(await openClient(...opened));

process.on("message", ([method, first, second]: readonly [keyof Traffic, number, number]) => {
  void traffic[method](first, second).then((result) => process.send?.(result));
});
process.send?.("ready");
