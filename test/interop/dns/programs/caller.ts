/**
 * Calls the URL in its argument ten times a second, and prints a line for each result. Each call opens a new connection,
 * and so resolves a host name with `getaddrinfo`. No call is repeated.
 */
import { get } from "node:http";
import { text } from "node:stream/consumers";

const [url = ""] = process.argv.slice(2);

async function call(): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = get(url, { agent: false, signal: AbortSignal.timeout(30_000) }, (response) => {
      if (response.statusCode === 200) return resolve(text(response));
      response.resume();
      reject(new Error(`status ${response.statusCode}`));
    });
    request.on("error", reject);
  });
}

setInterval(() => {
  call().then(
    (instance) => console.log(`ok ${instance}`),
    (error: unknown) => console.log(`failed ${String(error)}`),
  );
}, 100);
