import { expect, it, onTestFinished } from "vitest";
import { Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { compact, put } from "../../../../support/store/driver.ts";

/** A page has three names, and an answer at most 15. The folder `big/` has more keys than that. */
function filled(): Gateway {
  onTestFinished(lower({ consulAnswerBytes: 2_000, pageKeys: 3, transactionKeys: 20 }));
  const gateway = new Gateway();
  const many = Array.from({ length: 40 }, (_, at) => `big/${at}`);
  for (const name of ["a", "a/", "a/b/c", "a/b/d", "a/e", "ab", "c/d", "z", ...many]) gateway.store.do(put(name, "1"));
  return gateway;
}

async function names(client: Client, prefix: string, separator: string): Promise<unknown> {
  const { status, text } = await client.send(`GET /v1/kv/${prefix}?keys&separator=${separator}`);
  return status === 200 ? JSON.parse(text) : status;
}

it("limits the size of the answer, and not that of its folders", async () => {
  const { root } = filled();
  expect(await names(root, "", "/")).toEqual(["a", "a/", "ab", "big/", "c/", "z"]);
  expect(await names(root, "a/", "/")).toEqual(["a/", "a/b/", "a/e"]);
  expect(await names(root, "c", "/".repeat(2_000))).toEqual(["c/d"]);
  expect([await names(root, "none", "/"), await names(root, "big/", "/")]).toEqual([404, 413]);
});

it("[Z29] shows only the folders in which the API token may read a key", async () => {
  const readable = ["a/", "big/", "c/none", "z"];
  const client = filled().token(...readable.map((name) => rule("keys", "read", name)));
  expect(await names(client, "", "/")).toEqual(["a/", "big/", "z"]);
  expect(await names(client, "a", "/b")).toEqual(["a/", "a/b", "a/e"]);
  expect(await names(client, "", "g")).toEqual(["a/", "a/b/c", "a/b/d", "a/e", "big", "z"]);
});

it("[R6] lists again after a compaction between two pages", async () => {
  const { root, store } = filled();
  store.before = (request) => {
    if (request.type === "read" && request.query.type === "outline" && request.query.from !== null) {
      store.before = () => "answered";
      store.do(put("0", "1"));
      store.do(compact(store.driver.store.revision));
    }
    return "answered";
  };
  expect(await names(root, "", "/")).toEqual(["0", "a", "a/", "ab", "big/", "c/", "z"]);
});

it("has the index of the last change within a folder", async () => {
  const { root, store } = filled();
  store.do(put("big/7", "2"));
  const { revision } = store.driver.store;
  store.do(put("z", "2"));
  const { headers } = await root.send("GET /v1/kv/b?keys&separator=/");
  expect(headers.get("x-consul-index")).toBe(String(revision));
});
