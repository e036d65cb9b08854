/** Each program of the guides, the examples and the templates that keeps running, with a usual size. */
import { Agent } from "../../../../src/bridges/check/agent.ts";
import type { Synod } from "../../../../src/client/index.ts";
import { Transport } from "../../../../src/client/transport/transport.ts";
import type { Program } from "../deployment.ts";
import type { TaughtProgram } from "./bill.ts";
import { fetchOf, type Host } from "./javascript.ts";
import { orderService } from "./orders.ts";
import { read, type Place } from "./sources.ts";
import { flagReaders, objectCandidates } from "./workers.ts";

const minuteMs = 60_000;
const nothing = (): void => undefined;
const guide = (name: string): string => `docs/guides/${name}.md`;

/** Removes the lines that end a demonstration. */
const without =
  (...parts: readonly string[]) =>
  (text: string): string =>
    parts.reduce((rest, part) => replaced(rest, part, ""), text);

function replaced(text: string, part: string, by: string): string {
  if (!text.includes(part)) throw new Error(`the program no longer has ${part}`);
  return text.replace(part, () => by);
}

const eachMinute =
  (call: (synod: Synod, count: number) => Promise<unknown>): Program =>
  async (synod, process) => {
    for (let count = 0; ; count += 1) await Promise.all([call(synod, count), process.sleep(minuteMs)]);
  };
const jobs = (queue: string, data: object): Program => eachMinute(async (synod) => synod.enqueue(queue, data));
const runs = (name: string, input: object): Program => eachMinute(async (synod) => synod.workflow(name).start(input));

/** The programs of one guide that share a statement of their bill. */
const inGuide = (
  name: string,
  words: string | null,
  programs: readonly Omit<TaughtProgram, "file">[],
): TaughtProgram[] =>
  programs.map((one) => ({
    file: guide(name),
    ...(words === null ? {} : { claim: { page: guide(name), words } }),
    ...one,
  }));

/** @param row the beginning of the example's row in the table of bills. */
const inExamples = (row: string, programs: readonly TaughtProgram[]): TaughtProgram[] =>
  programs.map((one) => ({
    ...one,
    file: `examples/${one.file}`,
    claim: { page: "examples/README.md", words: `${row} | $_ |` },
  }));

/** What the scripts of the pages use of a browser. */
function browser(fetch: (path: string) => Promise<Response>): Record<string, unknown> {
  const element = { addEventListener: nothing };
  const document = { querySelector: () => element, querySelectorAll: () => Array.from({ length: 5 }, () => element) };
  return { document, fetch, location: {}, localStorage: {}, addEventListener: nothing, requestAnimationFrame: nothing };
}

/** The guide's route makes one `get`. No question is open. */
const quizRoute = (host: Host) => async (path: string) => {
  await host.send(`/kv${path}`, {});
  return Response.json(null);
};

/** Runs the loops of `synod check`, for an instance with one check every 10 s. */
async function checkHost(host: Host): Promise<void> {
  const address = `127.0.0.${host.copy + 1}`;
  const checks = [{ kind: "command", args: ["true"], interval: 10 }];
  const body = JSON.stringify({ address, port: 80, checks });
  const headers = { "content-type": "application/json" };
  const registered = await host.send(`/services/web/web-${host.copy}`, { method: "PUT", headers, body });
  if (!registered.ok) throw new Error(await registered.text());
  const transport = new Transport("http://127.0.0.1", { fetch: fetchOf(host) });
  const run = async () => ({ status: "passing", output: "" }) as const;
  await new Agent(transport, { node: "synod", addresses: [address], run, log: nothing }).run();
}

const checker = {
  copies: 10,
  edit: () => "await checkHost();",
  given: (host: Host) => ({ checkHost: async () => checkHost(host) }),
};

/**
 * The simulator runs no handlers inside a Worker. So this stores the text's schedule, and calls what the template's cron
 * trigger calls. `idle-starter.slow.test.ts` counts a whole day of the real template.
 */
function scheduledWorker(text: string): string {
  const [, minutes] = /"crons": \["\*\/(\d+) /.exec(read("examples/worker/wrangler.jsonc")) ?? [];
  const [, handler] = /^const scheduled\b.*\{\n([^]*?)^\};/m.exec(read("examples/worker/src/index.ts")) ?? [];
  const [, schedules] = /schedules: (\{\n[^]*?\n +\}),\n/.exec(text) ?? [];
  return `const [local, env, ctx] = [() => null];
    for (const [name, schedule] of Object.entries(${schedules})) await synod.schedule(name).put(schedule);
    setInterval(async () => { ${handler} }, ${minutes} * ${minuteMs});`;
}
const idleWorker = { isEmbedded: true, countedMs: 30 * minuteMs } as const;
const template = { ...idleWorker, edit: () => scheduledWorker(read("examples/worker/src/jobs.ts")) };

export const taughtPrograms: readonly TaughtProgram[] = [
  ...inGuide("services", "Fifty such servers cost about $_ a month", [
    { marker: "greeter.ts", copies: 50, countedMs: minuteMs, edit: without("await registration.release();") },
  ]),
  ...inGuide("services", "publish their load every 10 s, they cost about $_ a month", [
    {
      marker: "greeter.ts",
      copies: 50,
      countedMs: minuteMs,
      edit: (text) =>
        replaced(
          text,
          "await registration.release();",
          "setInterval(() => registration.update({ setMeta: { load: `${Math.random()}` } }), 10_000);",
        ),
    },
  ]),
  ...inGuide("services", "With one such instance, the bill is $_ a month", [{ marker: "shop-1" }]),

  ...inGuide("decisions", "With an event each minute, the bill is $_ a month", [
    {
      marker: "outcomes.ts",
      edit: (text) =>
        replaced(text, "await worker.stop();", 'setInterval(() => onWebhook(`evt_${Date.now()}`, "paid"), 60_000);'),
    },
  ]),

  {
    ...orderService(0.3),
    claim: { page: guide("decisions"), words: "26,000 orders a day cost about $_ a month" },
  },

  ...inGuide("time", null, [
    { marker: "offer.ts", countedMs: 20 * minuteMs, edit: without("clock.close();") },
    { marker: "countdown.textContent", countedMs: 20 * minuteMs, given: () => ({ countdown: {}, closesAt: 0 }) },
    { marker: "waitUntilAfter(stamp)", countedMs: 20 * minuteMs, given: () => ({ publish: nothing, change: null }) },
  ]),

  ...inGuide("keys", "With one lease, the bill is $_ a month", [{ marker: "synod.lease(" }]),
  ...inGuide("keys", "One in each region costs about $_ a month", [
    {
      marker: "settings.ts",
      copies: 3,
      edit: (text) => text.replace(/^  if \(colour === "blue"\)[^]*close\(\);$/m, ""),
    },
    { marker: "orders.place", copies: 3 },
  ]),

  ...inGuide("locks", "Three copies in three regions cost about $_ a month", [{ marker: "synod.stand(", copies: 3 }]),

  ...inGuide("jobs", "With one worker and a job each minute, the bill is $_ a month", [
    { marker: "mail.ts", edit: without("await worker.stop();"), load: jobs("mail", { userId: 17 }) },
    { marker: '"payments", (job)', load: jobs("payments", { shop: "a", number: 1, cents: 100 }) },
    { marker: '"invoices"', load: jobs("invoices", { amount: 1 }) },
    { marker: '"encode"', given: () => ({ encode: nothing }), load: jobs("encode", {}) },
    { marker: "importPage", given: () => ({ importPage: nothing }), load: jobs("import", { pages: 10 }) },
    // The command runs the library's worker.
    { marker: "synod work shout", edit: () => 'synod.work("shout", () => null);', load: jobs("shout", {}) },
  ]),

  ...inGuide("workflows", "With a run each minute, the bill for a workflow of this page is about $_ a month", [
    {
      marker: "order.ts",
      edit: without("await Promise.all(workers.map((worker) => worker.stop()));"),
      load: runs("order", { item: "book", price: 12 }),
    },
    { marker: '"purchase"', load: runs("purchase", { number: 1, cents: 100 }) },
    { marker: '"words"', load: runs("words", { texts: ["a b", "c", "d e"] }) },
  ]),
  ...inGuide("workflows", "With that worker, the bill is $_ a month", [
    { marker: '"sales-report"', countedMs: 10 * minuteMs },
  ]),
  ...inGuide("workflows", null, [
    { marker: '"digest"', countedMs: 30 * minuteMs },
    { marker: '"sync"', countedMs: 30 * minuteMs },
  ]),

  ...inGuide("worker", null, [{ marker: "schedules:", ...idleWorker, edit: scheduledWorker }]),

  { ...flagReaders(30), claim: { page: guide("worker"), words: "With 30 isolates, the bill is about $_ a month" } },
  { ...objectCandidates, claim: { page: objectCandidates.file, words: "the bill is about $_ a month" } },
  {
    file: "examples/game-round.md",
    marker: 'register("game"',
    copies: 4,
    edit: (text) => replaced(text, '"game-1"', "process.argv[2]"),
    claim: { page: "examples/game-round.md", words: "With four servers, the bill is about $_ a month" },
  },

  ...inGuide("web-page", "Ten pages that always wait cost about $_ a month", [
    {
      marker: "<title>Quiz",
      copies: 10,
      countedMs: minuteMs,
      isEmbedded: true,
      given: (host) => browser(quizRoute(host)),
    },
  ]),

  ...["wrangler.jsonc", "src/index.ts", "src/jobs.ts"].map((file) => ({
    file: `examples/worker/${file}`,
    ...template,
  })),

  ...inExamples("`canary.ts` | 12 copies, with 48 instances", [{ file: "canary.ts", copies: 12, countedMs: minuteMs }]),
  ...inExamples("`leader.ts` | 3 copies", [{ file: "leader.ts", copies: 3 }]),
  ...inExamples("`leader.mjs` | 3 copies", [{ file: "javascript/leader.mjs", copies: 3 }]),
  ...inExamples("`leader.py` | 3 copies", [{ file: "python/leader.py", copies: 3 }]),
  ...inExamples("`service.mjs` | 10 copies", [{ file: "javascript/service.mjs", copies: 10, countedMs: minuteMs }]),
  ...inExamples("`service.py` | 10 copies", [{ file: "python/service.py", copies: 10, countedMs: minuteMs }]),
  ...inExamples("`configuration.ts`, `config.mjs`, `config.py` | 3 copies", [
    { file: "configuration.ts", copies: 3 },
    { file: "javascript/config.mjs", copies: 3 },
    { file: "python/config.py", copies: 3 },
  ]),
  ...inExamples("`mailer.mjs` | a job each minute", [
    { file: "javascript/mailer.mjs", load: jobs("mail", { userId: "a" }) },
  ]),
  ...inExamples(
    "`film.ts`, `word-count.ts` | 3 idle workers",
    ["film.ts", "word-count.ts"].map((file) => ({
      file,
      copies: 3,
      given: () => ({ process: { env: {}, argv: [] } }),
    })),
  ),
  ...inExamples("`check` | 10 hosts, each with a check every 10 s", [
    { file: "check/compose.yaml", ...checker },
    { file: "check/synod-check.service", ...checker },
  ]),
  ...inExamples("`sale` | 3 open pages, and nobody buys", [
    { file: "sale/page.html", copies: 3, given: () => browser(async () => Response.json({})) },
  ]),
];

/** These look as if they kept calling Synod, but do not. */
export const endingPrograms: readonly (Place & { readonly reason: string })[] = [
  { file: guide("frameworks"), marker: "+page.svelte", reason: "its timer only redraws a countdown" },
  { file: "examples/python/participant.py", reason: "it never calls Synod" },
  { file: "examples/game-round.md", marker: "untilStart", reason: "its loop only reads the page's clock" },
  { file: "examples/python/counter.py", reason: "its loop repeats one increment after a conflict" },
  { file: "examples/python/nightly.py", reason: "its loop renews a lock until two reports are stored" },
];
