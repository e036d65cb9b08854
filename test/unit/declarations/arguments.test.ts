/**
 * Calls each public method with each mistake that plain JavaScript allows, and expects a refusal before any request
 * (G59). The methods and their options come from the declarations, so a new one is tried without a change here.
 */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import * as main from "../../../src/client/index.ts";
import * as pipeline from "../../../src/client/pipeline.ts";
import * as time from "../../../src/client/time.ts";
import { useVirtualTime, within } from "../client/scripted-server.ts";
import { modules } from "./exports.ts";
import { Objects, validByName } from "./objects.ts";
import { kinds, publicCallables, type Callable, type Kind, type Slot } from "./signatures.ts";

useVirtualTime();

const values: Readonly<Record<string, unknown>> = { ...main, ...pipeline, ...time };
const callables = publicCallables(
  [modules.synod, modules["synod/pipeline"], modules["synod/time"]],
  Object.keys(values),
);

/** What is not tried, by its reason. An entry is a type, a function, a method, or a case of a method. */
const exceptions: Readonly<Record<string, readonly string[]>> = {
  "the library calls it": [
    ...["Binding", "QueueHandler", "Operation", "PipelineSocket", "TimeSource", "ClockPlatform", "ReceiptKey"],
    ...["HybridClockOptions", "HttpTimeSourceOptions"],
  ],
  "`for await` calls it": ["Stream", "Watch.next", "Watch.return"],
  "creates an error for a test double": ["SynodError", "PipelineError"],
  "runtimes and HTTP libraries add options of their own": ["Service.fetch: unknown"],
};

/** The methods whose surplus argument cannot change a write, by their name or title. Any other one must refuse it. */
const withoutCount = new Set([
  ...[
    "get",
    "has",
    "list",
    "pages",
    "history",
    "watch",
    "mirror",
    "cached",
    "keys",
    "values",
    "entries",
    "forEach",
    "changes",
  ],
  ...["text", "Value.json", "Entry.json", "Leader.json", "ChosenValue.json", "Decision.json", "ListedDecision.json"],
  ...[
    "find",
    "job",
    "jobs",
    "queues",
    "schedules",
    "workflows",
    "run",
    "runs",
    "ended",
    "parts",
    "decision",
    "decisions",
  ],
  ...["leader", "lockInfo", "electionInfo", "leaseInfo", "leases", "peekLimit", "limits", "status"],
  ...["service", "services", "instance", "instances", "pick", "avoid", "fetch", "serve"],
  ...["drain", "close", "stop", "pause", "resume", "ScheduleClient.delete", "WorkflowClient.delete"],
  ...[
    "now",
    "clock",
    "before",
    "after",
    "waitUntilAfter",
    "SynodClock",
    "SynodClock.start",
    "HybridClock",
    "HybridClock.update",
  ],
  ...Object.keys(time),
]);
const ignoresSurplus = (callable: Callable): boolean =>
  withoutCount.has(callable.name) || withoutCount.has(titleOf(callable));

const samples: Readonly<Record<Kind, unknown>> = {
  string: "a",
  number: 1,
  boolean: true,
  function: (given: unknown) => given,
  array: [],
  object: {},
};

const isOptions = ({ name, kinds: allowed }: Slot): boolean =>
  /^(given|options|effects)$/.test(name) && allowed.includes("object");

function validFor(slot: Slot): unknown {
  if (slot.name in validByName) return validByName[slot.name];
  if (slot.literal !== undefined) return slot.literal;
  const kind = isOptions(slot) ? "object" : kinds.find((one) => slot.kinds.includes(one));
  if (kind !== "object") return kind && samples[kind];
  const required = slot.fields.filter(({ isOptional }) => !isOptional);
  return Object.fromEntries(required.map((field) => [field.name, validFor(field)]));
}

interface Case {
  /** Such as `Synod.put: ttl`. */
  readonly title: string;
  readonly args: readonly unknown[];
  /** The refusal must have this text, which shows that no other argument has caused it. */
  readonly cause: RegExp;
}

const titleOf = ({ owner, name }: Callable): string => (owner === null ? name : `${owner}.${name}`);
const wrongFor = (slots: readonly (Slot | undefined)[]): readonly unknown[] =>
  kinds.filter((kind) => !slots.some((slot) => slot?.kinds.includes(kind))).map((kind) => samples[kind]);

function casesOf(callable: Callable): readonly Case[] {
  const { overloads } = callable;
  const cases: Case[] = [];
  const add = (what: string, args: readonly unknown[], cause: RegExp): void =>
    void cases.push({ title: `${titleOf(callable)}: ${what}`, args, cause });
  const most = Math.max(...overloads.map(({ length }) => length));

  for (const parameters of overloads) {
    const valid = parameters.map(validFor);
    if (parameters.length === most && !ignoresSurplus(callable))
      add("surplus", [...valid, { colour: "blue" }], /is one too many/);

    for (const [at, parameter] of parameters.entries()) {
      const rivals = overloads.map((one) => one[at]);
      for (const wrong of wrongFor(rivals)) add(parameter.name, valid.with(at, wrong), /./);
      if (!isOptions(parameter)) continue;

      const withField = (name: string, value: unknown): readonly unknown[] =>
        valid.with(at, { ...(valid[at] as object), [name]: value });
      add("unknown", withField("colour", "blue"), /the option colour is unknown/);
      for (const { name } of parameter.fields) {
        const same = rivals
          .filter((one) => one && isOptions(one))
          .map((one) => one?.fields.find((field) => field.name === name));
        for (const wrong of wrongFor(same)) add(name, withField(name, wrong), new RegExp(`\\b${name}\\b.* must be`));
      }
    }
  }
  return cases;
}

const excepted = Object.values(exceptions).flat();
const covers = (entry: string, title: string): boolean => new RegExp(`^${entry}($|[.:])`).test(title);
const isTried = (title: string): boolean => !excepted.some((entry) => covers(entry, title));

/** Also starts a loop, which may check its arguments only then. */
async function call(callable: Callable, target: object, args: readonly unknown[]): Promise<unknown> {
  const method = Reflect.get(target, callable.name) as (...given: readonly unknown[]) => unknown;
  const result: unknown = callable.isConstructor ? Reflect.construct(method, args) : await method.call(target, ...args);
  if (Symbol.asyncIterator in Object(result)) await (result as AsyncIterator<unknown>).next();
  return "accepted";
}

describe("[G59] a mistake is refused before any request", () => {
  const tried = callables.filter((one) => isTried(titleOf(one)));

  it.each(tried.map((one) => [titleOf(one), one] as const))("%s", async (_, callable) => {
    const objects = new Objects();
    onTestFinished(() => objects.close());
    const target = callable.owner === null ? values : await objects.of(callable.owner);
    await vi.advanceTimersByTimeAsync(0);

    const faults: string[] = [];
    for (const { title, args, cause } of casesOf(callable).filter((one) => isTried(one.title))) {
      const before = objects.requests;
      const result = await within(0, call(callable, target, args));
      const isRefused = main.SynodError.is(result, "invalid-argument") && cause.test(result.message);
      if (!isRefused || objects.requests > before)
        faults.push(`${title} in ${JSON.stringify(args)}: ${String(result)}`);
    }
    expect(faults).toEqual([]);
  });
});

it("finds the options behind overloads, intersections and mapped types", () => {
  const titles = callables.flatMap(casesOf).map(({ title }) => title);
  const expected = [
    "Synod: namespace",
    "Lock.put: orElse",
    "Synod.enqueue: priority",
    "op.add: max",
    "Run.retry: from",
  ];
  expect(expected.filter((title) => !titles.includes(title))).toEqual([]);
  expect(excepted.filter((entry) => !titles.some((title) => covers(entry, title)))).toEqual([]);
});
