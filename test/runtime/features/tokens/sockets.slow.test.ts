/** WebSockets of limited API tokens, with real replicas and real revocations. */
import { expect, it } from "vitest";
import type { Rule } from "../../../../src/tokens/rules.ts";
import { freshNamespace, problemIn, put, putJson, send } from "../../api.ts";
import { ClientEnd, upgrade } from "../../sockets.ts";
import { createToken } from "../../tokens.ts";

const keys = (namespace: string, prefix: string): Rule => ({
  ns: namespace.slice("/ns/".length),
  on: "keys",
  prefix,
  may: ["read", "write"],
});
const having = (text: string) => (data: unknown) => String(data).includes(text);
const jsonOf = async (end: ClientEnd, text: string) =>
  JSON.parse(String(await end.first(having(text)))) as { readonly next: string; readonly results: unknown };

it("[Z1] a watch's socket is refused beyond the rules, and is relayed in both directions within them", async () => {
  const namespace = freshNamespace();
  const { headers } = await createToken([keys(namespace, "a/")]);
  await put(`${namespace}/kv/a/1`, "first");
  expect(await problemIn(await upgrade(`${namespace}/watch?prefix=a&revision=1`, headers))).toMatchObject({
    missing: { prefix: "a" },
  });
  const end = new ClientEnd(await upgrade(`${namespace}/watch?prefix=a/&revision=1`, headers));
  end.send({ type: "ack", next: (await jsonOf(end, "first")).next });
  end.socket.send("ping");
  await end.first(having("pong"));
  end.send({ type: "unknown" });
  expect((await end.closed)[0]).toBe(1008);
});

it("[Z3] sockets close when their token is revoked or narrowed, and a watch resumes without loss", async () => {
  const namespace = freshNamespace();
  const rules = [keys(namespace, "a/"), keys(namespace, "b/")];
  const [revoked, narrowed] = [await createToken(rules), await createToken(rules)];
  const open = async (path: string, { headers } = revoked) =>
    new ClientEnd(await upgrade(`${namespace}${path}`, headers));
  const ended = [await open("/watch?prefix=a/"), await open("/pipeline"), await open("/time")];
  const etcd = await open("/v3/watch");
  const [lost, kept, pipeline] = [
    await open("/watch?prefix=a/", narrowed),
    await open("/watch?prefix=b/", narrowed),
    await open("/pipeline", narrowed),
  ];
  const write = (id: number, key: string): void =>
    pipeline.send({ requests: [{ id, put: { key, value: `value ${id}` } }] });
  write(1, "a/1");
  const { next } = await jsonOf(lost, "value 1");
  write(2, "c");
  expect((await jsonOf(pipeline, '"id":2')).results).toMatchObject([
    { status: 403, problem: { missing: { name: "c" } } },
  ]);

  expect((await putJson(`/tokens/${narrowed.id}`, { name: narrowed.name, rules: rules.slice(1) })).status).toBe(200);
  expect((await send("DELETE", `/tokens/${revoked.id}`)).status).toBe(200);
  for (const end of ended) expect((await end.closed)[0]).toBe(4401);
  await etcd.first(having("invalid auth token"));
  expect(await lost.closed).toEqual([4403, expect.stringContaining('keys:read on the prefix "a/"')]);

  // Each socket reads the token at its own time.
  let id = 2;
  await expect
    .poll(async () => {
      write((id += 1), "a/1");
      return (await jsonOf(pipeline, `"id":${id},`)).results;
    })
    .toMatchObject([{ status: 403 }]);
  write(0, "b/1");
  await kept.first(having("value 0"));
  await put(`${namespace}/kv/a/2`, "missed");
  const resumed = await open(`/watch?prefix=a/&revision=${next}`, await createToken(rules));
  await resumed.first(having("missed"));
  expect([lost.count(having("missed")), resumed.count(having('"value 1"'))]).toEqual([0, 0]);
  for (const end of [kept, pipeline, resumed]) end.socket.close();
});
