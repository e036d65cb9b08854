/** The suite `rude` must reach every wait and stream. These tests send its requests patiently, and see what they do. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { requestOf } from "./requests/encoding.ts";
import type { Field } from "./requests/fields.ts";
import { Connection, type Transport } from "./rude/connection.ts";
import { openStage, type Stage } from "./rude/stage.ts";
import { prepare, waitsOrStreams, type Setting } from "./rude/subjects.ts";
import { allTargets, draftOf, type Target } from "./rude/targets.ts";
import { RandomStream } from "../support/random-stream.ts";
import { servedSynod, type Served } from "../support/served.ts";

const targets = await allTargets();
const waiting = targets.filter(({ route }) => waitsOrStreams(route.name));
const wait = 60;
/** Shorter than a wait, so that no response is due to the end of one. */
const patiently = { timeout: 30_000, interval: 20 };

let synod: Served;
let stage: Stage;
beforeAll(async () => {
  const secret = randomUUID();
  // Without `checkPrivate`, Synod calls no target of a request.
  synod = await servedSynod({ environment: { SYNOD_TOKEN: secret } });
  stage = await openStage(synod.url, { namespace: "default", secret, port: Number(new URL(synod.url).port) });
});
afterAll(async () => synod.stop());

const settingOf = async ({ route }: Target): Promise<Setting> =>
  prepare({ call: stage.callAt(synod.url), route: route.name, name: `n${randomUUID()}`, isLarge: false, wait });

function open(target: Target, transport: Transport, setting: Setting, chosen: readonly Field[] = []): Connection {
  const example = { ...target.route.example, query: {} };
  const draft = draftOf({ ...target, route: { ...target.route, example } }, chosen, setting, new RandomStream(1));
  const request = requestOf(target.route, draft, stage.root);
  const messages = setting.messages ?? [request.body ?? ""];
  return new Connection({ url: synod.url, request, transport, messages, share: 1, reads: true });
}

it.for(waiting.map((target) => [target.route.name, target] as const))("waits at %s", async ([, target]) => {
  for (const transport of target.transports) {
    const setting = await settingOf(target);
    const connection = open(target, transport, setting);
    if (target.streams) await connection.answered;
    await sleep(30);
    if (!target.streams && !target.route.name.endsWith("/observe")) expect(connection.status).toBe(0);

    const before = connection.receivedBytes;
    const hasNews = async (): Promise<boolean> => {
      await setting.happen?.();
      return connection.receivedBytes > before;
    };
    if (setting.happen !== undefined) await expect.poll(hasNews, { ...patiently, message: transport }).toBe(true);
    expect(connection.status).toBeLessThan(300);
    connection.leave("close");
    await setting.clear?.();
  }
});

it("has a valid value for each parameter of a route that waits or streams", async () => {
  const refused: string[] = [];
  for (const target of waiting) {
    const setting = await settingOf(target);
    // After the change, few requests wait.
    await setting.happen?.();
    const tries = target.parameters.map(async (field) => {
      const connection = open(target, target.transports[0] ?? "plain", setting, [field]);
      await Promise.race([connection.answered, sleep(100)]);
      if (connection.status === 400) refused.push(`${target.route.name} ${field.at.join(".")}`);
      connection.leave("close");
    });
    await Promise.all(tries);
    await setting.clear?.();
  }
  expect(refused).toEqual([]);
});

// This test is the last, because it leaves things behind whose expiry would end the waits of the others.
it("has a subject for each other route that does not respond at once", async () => {
  const waits = { index: 2 ** 40, wait };
  for (const target of targets.filter((one) => !waiting.includes(one))) {
    const isConsul = target.route.name.includes(" /v1/");
    const connection = open(target, "plain", { values: {}, waits: isConsul ? { ...waits, wait: `${wait}s` } : waits });
    await expect.poll(() => connection.status, { ...patiently, interval: 1, message: target.route.name }).not.toBe(0);
    connection.leave("close");
  }
});
