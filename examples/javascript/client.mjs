// client.mjs: calls the nearest instance that answers.
import { synod } from "./connect.mjs";

for (const { address, port } of await synod.service("hello").instances()) {
  try {
    const response = await fetch(`http://${address}:${port}/`, { signal: AbortSignal.timeout(2000) });
    console.log(await response.text());
    process.exit();
  } catch {
    console.error(`${address}:${port} does not answer`);
  }
}
throw new Error("no instance of hello answers");
