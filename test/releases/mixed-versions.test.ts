/**
 * For some minutes after a deployment, gateways run the new code while objects that are awake keep the old code. After a
 * rollback it is the reverse. This plays both states with the last release. Skipped in a clone without its commit.
 */
import { randomUUID } from "node:crypto";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { describe, expect, it } from "vitest";
import type { Operation } from "../../src/store/shared/command.ts";
import { SEMANTICS } from "../../src/store/shared/semantics.ts";
import type { FieldTable } from "./mixed/fields.ts";
import { startMixed, type Mixed } from "./mixed/launch.ts";
import { allParts, partsOfMessage } from "./mixed/parts.ts";
import {
  furtherRequests,
  holderRules,
  newerRequests,
  newerValues,
  noLongerSent,
  notSent,
  type Requests,
} from "./mixed/requests.ts";
import { changedResponses } from "./recorded/breaks.ts";
import { checkoutOf, isMissingRelease, releasesDirectory } from "./recorded/checkout.ts";
import { Busy, Client, type Answer } from "./recorded/client.ts";
import { textIn } from "./recorded/json.ts";
import { playAll } from "./recorded/play.ts";
import { readRecording } from "./recorded/recording.ts";
import { reportOn } from "./recorded/report.ts";
import { bearer } from "./recorded/requests/tokens.ts";
import { lastRelease } from "./recorded/versions.ts";

const current = resolve(import.meta.dirname, "../..");
const older = await checkoutOf(lastRelease).catch((error: unknown) => {
  if (!isMissingRelease(error)) throw error;
  return "";
});

/** A busy machine can fail a request, and some parts are sent only if requests overlap. */
const attempts = 5;

/** The parts that need not reach a replica. */
const excepted = Object.keys({ ...notSent, ...noLongerSent, ...newerRequests });

const isWithin = (part: string, outer: string): boolean => `${part}.`.startsWith(`${outer}.`);

describe.skipIf(older === "")(`[W1] beside ${lastRelease}`, { concurrent: true, timeout: 900_000 }, () => {
  it("the current gateway works with the older objects, and refuses what they cannot do", async () => {
    await withMixed(current, older, async (synod) => {
      expect(await unexpectedResponses(synod)).toEqual([]);
      expect(await lastingProblems(synod)).toEqual([]);

      expect(await readsAfterMove(synod)).toEqual({ key: 410, wider: ["c"], watch: 410 });
      await expectNamedGauges(synod);

      for (const [part, requests] of Object.entries({ ...newerRequests, ...newerValues })) {
        const answers = [...(await answersTo(synod, requests)).values()];
        const refusal = { status: 503, body: { code: "unknown-semantics" } };
        expect(answers.at(-1), `the response for ${part}`).toMatchObject(refusal);
      }
    });
  });

  it("[R20] the older objects serve a read that names an early barrier", async () => {
    await withMixed(current, older, async (synod) => {
      expect(await readWithEarlyBarrier(synod)).toEqual({ status: 404, hasNamedBarrier: true });
    });
  });

  it("the older gateway works with the current objects", async () => {
    const ofRelease = (await import(join(older, "src/store/shared/semantics.ts"))) as { readonly SEMANTICS: number };
    // A gateway refuses to back up a store with newer semantics, because it might misread the rows.
    const refused = SEMANTICS > ofRelease.SEMANTICS ? ["backups: /backup"] : [];

    await withMixed(older, current, async (synod) => {
      expect(await unexpectedResponses(synod, refused)).toEqual([]);
      expect(await readsAfterMove(synod)).toEqual({ key: 410, wider: ["c"], watch: 410 });
      expect(await lastingProblems(synod)).toEqual([]);
    });
  });

  it("[L10] a new field of a command without its semantics is caught", async (test) => {
    const mistaken = mkdtempSync(join(releasesDirectory, "mistaken-"));
    test.onTestFinished(() => rmSync(mistaken, { recursive: true, force: true }));
    for (const name of ["src", "workers", "console", "scripts", "package.json"])
      cpSync(join(current, name), join(mistaken, name), { recursive: true });

    // The mistake: a grant gets a third field, and `semanticsOf` gets no case for it.
    const file = join(mistaken, "src/store/commands/lease-operations.ts");
    const [source, grant] = [readFileSync(file, "utf8"), "pack: ({ lease, ttlMs }) => [lease, ttlMs"];
    expect(source).toContain(grant);
    writeFileSync(file, source.replace(grant, `${grant}, true`));

    const played = withMixed(mistaken, older, async (synod) => {
      await answersTo(synod, async (client) => client.send("grant", "POST /leases", { ttl: 600 }));
    });
    await test.expect(played).rejects.toThrow(/the object refuses the call.*600000,true/);
  });

  it("[L10] the compiler demands that a new field of a command is listed, so that a request must send it", () => {
    type WithField = Operation & { readonly added?: true };
    const fields = { lease: true, ttlMs: true } as const;
    // @ts-expect-error -- the fields of a grant lack `added`
    fields satisfies FieldTable<WithField>["grant"];
    expect(allParts()).toEqual(
      expect.arrayContaining(["command.guard", "write.put.ttl", "write.jobs.run.retry.force"]),
    );
  });

  it("the lists of exceptions name only parts that exist", () => {
    expect(allParts()).toEqual(expect.arrayContaining(excepted));
  });
});

/** Fails at the first message that one side refuses, even if the gateway hides that from its client. */
async function withMixed(gateway: string, objects: string, check: (synod: Mixed) => Promise<void>): Promise<void> {
  const synod = await startMixed(gateway, objects);
  const refused = synod.refusal.then((description) => {
    throw new Error(`${description}\nSee "A parameter that reaches an object" in docs/internals/recipes.md.`);
  });

  try {
    await Promise.race([check(synod), refused]);
  } finally {
    await synod.stop();
  }
}

/** G65, G73: the older gateway has none of these series. */
async function expectNamedGauges(synod: Mixed): Promise<void> {
  const answers = await answersTo(synod, async (client) => {
    await client.send("lead", "POST /elections/a", { value: "v", ttl: 600 });
    await client.send("register", "PUT /services/a/a-1", { address: "127.0.0.1", port: 8080, ttl: 600 });
    await client.settle();
    await client.send("scrape", "GET /metrics?election=a&election=b&service=a&service=b");
  });
  const text = answers.get("scrape")?.body as string;
  const expected = { replica_stalled: "000", names_up: "1", election_candidates: "10", service_healthy: "10" };
  for (const [name, values] of Object.entries(expected))
    expect(text.match(new RegExp(`(?<=^synod_${name}\\S* )\\d`, "gm"))?.join(""), name).toBe(values);
}

/** R20: an older replica ignores the hint. This must be the first request to `default`, which is then quiet. */
async function readWithEarlyBarrier(synod: Mixed): Promise<object> {
  const token = { name: "early", rules: holderRules("default") };
  const created = await new Client(synod.url, "", true).send("create a token", "POST /tokens", token);
  const response = await fetch(`${synod.url}/kv/early`, { headers: bearer(textIn(created.body, "secret")) });
  await response.body?.cancel();
  const hasNamedBarrier = (await synod.messages()).some((message) => message.includes('"readIndex"'));
  return { status: response.status, hasNamedBarrier };
}

/** O11: a replica marks the result, and the gateway refuses it. */
async function readsAfterMove({ url }: Mixed): Promise<object> {
  const send = async (path: string, body?: object): Promise<Response> => {
    const put = { method: "PUT", body: JSON.stringify(body), headers: { "content-type": "application/json" } };
    return fetch(`${url}/ns/moved${path}`, body === undefined ? {} : put);
  };
  const statusOf = async (path: string, body?: object): Promise<number> => {
    const response = await send(path, body);
    await response.body?.cancel();
    return response.status;
  };
  for (const key of ["b/1", "c"]) await statusOf(`/kv/${key}`, {});
  expect(await statusOf("/moves?prefix=b/", { to: "shop", state: "moved" })).toBe(201);
  const { keys } = (await (await send("/kv")).json()) as { readonly keys: readonly { readonly key: string }[] };
  const [key, watch] = [await statusOf("/kv/b/1"), await statusOf("/watch?prefix=b/&place=4")];
  return { key, wider: keys.map((one) => one.key), watch };
}

/**
 * Sends the recorded requests. A correction of a response may be in the gateway or in an object, so the recorded response
 * and the corrected one are both right.
 */
async function unexpectedResponses({ url }: Mixed, ignored: readonly string[] = []): Promise<readonly string[]> {
  const observed = await playAll(url);
  const compared = [...readRecording(lastRelease, "api")].filter(([request]) => !ignored.includes(request));

  return compared.flatMap((recorded) => {
    const recording = new Map([recorded]);
    const isAsRecorded = reportOn(recording, observed, []).length === 0;
    return isAsRecorded ? [] : reportOn(recording, observed, changedResponses);
  });
}

/** Repeats the further requests until all succeed, and every part of the messages has reached a replica. */
async function lastingProblems(synod: Mixed): Promise<readonly string[]> {
  for (let attempt = 1; ; attempt += 1) {
    const problems = await problemsOfFurtherRequests(synod);
    if (problems.length === 0 || attempt === attempts) return problems;
  }
}

async function problemsOfFurtherRequests(synod: Mixed): Promise<readonly string[]> {
  const failures = Object.entries(furtherRequests).map(async ([group, requests]) => failuresOf(synod, group, requests));
  const failed = (await Promise.all(failures)).flat();

  const sent = new Set((await synod.messages()).flatMap(partsOfMessage));
  const missing = allParts().filter((part) => !sent.has(part) && !excepted.some((outer) => isWithin(part, outer)));
  // An outdated reason would also excuse each new field of its part.
  const outdated = Object.keys(notSent).filter((part) => sent.has(part));

  return [
    ...failed,
    ...missing.map((part) => `no request sends ${part}: add one to test/releases/mixed/requests.ts`),
    ...outdated.map((part) => `a request sends ${part}: remove it from notSent in test/releases/mixed/requests.ts`),
  ];
}

async function failuresOf(synod: Mixed, group: string, requests: Requests): Promise<readonly string[]> {
  try {
    const failed = [...(await answersTo(synod, requests))].filter(([, { status }]) => status >= 400);
    return failed.map(([name, { status, body }]) => `${group}: ${name} gets ${status} ${JSON.stringify(body)}`);
  } catch (error) {
    if (!(error instanceof Busy)) throw error;
    return [`${group}: ${error.message}`];
  }
}

async function answersTo({ url }: Mixed, requests: Requests): Promise<ReadonlyMap<string, Answer>> {
  const name = `mixed-${randomUUID()}`;
  const rules = holderRules(name);
  const token = await new Client(url, "", true).send("create a token", "POST /tokens", { name, rules });

  const client = new Client(url, `/ns/${name}`, false);
  await requests(client, bearer(textIn(token.body, "secret")));
  return client.answers;
}
