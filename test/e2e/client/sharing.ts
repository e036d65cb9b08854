/** Concurrent calls that share requests. */
import { describe, expect, it } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { abortSharedCalls, compareSharedCalls } from "../../support/shared-calls.ts";
import { createFixture } from "./fixture.ts";

describe("[G12] calls that share a request", () => {
  it("get the results and errors that they get alone", async () => {
    await compareSharedCalls((await createFixture()).proxy.url);
  });

  it("[G6] take effect once if one of them is aborted", async () => {
    await abortSharedCalls((await createFixture()).proxy.url);
  });

  it("are judged one by one by a token's rules and size limit", async () => {
    const { proxy, namespace: ns } = await createFixture();
    const rules = [{ ns, on: "keys", may: ["write"], prefix: "own/" }];
    const body = JSON.stringify({ name: ns, rules, maxBytes: 1024 });
    const headers = { "content-type": "application/json" };
    const created = await fetch(`${proxy.url}/tokens`, { method: "POST", headers, body });
    const { secret: token } = (await created.json()) as { readonly secret: string };
    const client = new Synod(proxy.url, { namespace: ns, token });
    const put = async (key: string, bytes: number) =>
      client.put(key, "x".repeat(bytes)).catch((error: unknown) => error);
    expect(await Promise.all([put("own/a", 1), put("other", 1)])).toMatchObject([
      { version: 1 },
      { code: "forbidden", outcome: "not-applied" },
    ]);
    expect(await Promise.all([put("own/b", 700), put("own/c", 700), put("own/d", 2000)])).toMatchObject([
      { version: 1 },
      { version: 1 },
      { code: "body-too-large" },
    ]);
  });
});
