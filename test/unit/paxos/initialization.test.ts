/** Initialization: how acceptors form one set, and how callers discover it. Uses in-memory acceptors. */
import { expect, test } from "vitest";
import { startInitialization, stepInitialization } from "../../../src/paxos/initialization.ts";
import type { Initialization, InitializationResult, InitializationStep } from "../../../src/paxos/initialization.ts";
import { firstSet } from "../../../src/paxos/membership.ts";
import type { Identity } from "../../../src/paxos/messages.ts";
import { emptyStorage, enrolledAcceptors, MemoryAcceptor, namespace } from "../../support/memory-acceptor.ts";
import { members } from "./builders.ts";

const regions = ["a", "b", "c"];
const acceptorsIn = (names: readonly string[] = regions): readonly MemoryAcceptor[] =>
  names.map((region) => new MemoryAcceptor(region));

const enrolled: Identity = { type: "enrolled", incarnation: "c-0000000001", members, open: false };

interface Run {
  readonly result: InitializationResult | null;
  /** What was sent, round by round. */
  readonly rounds: readonly string[];
}

/** Delivers messages to all reachable acceptors until there is a result, for at most `rounds` rounds. */
function run(
  mode: Initialization["mode"],
  acceptors: readonly MemoryAcceptor[],
  { unreachable = [], rounds: most = 9, configured = regions }: RunOptions = {},
): Run {
  let step = startInitialization(mode, "test", configured);
  let result: InitializationResult | null = null;
  const rounds: string[] = [];
  while (step.send.length > 0 && rounds.length < most) {
    rounds.push(step.send[0]?.body.type ?? "");
    let next: InitializationStep = { ...step, send: [] };
    for (const { to, body } of step.send) {
      const acceptor = unreachable.includes(to) ? undefined : acceptors.find((a) => a.region === to);
      const reply = acceptor?.receive({ type: "founding", namespace, region: to, body });
      if (result !== null) continue;
      const taken = stepInitialization(next.state, to, reply?.type === "identity" ? reply.identity : null);
      result = taken.result;
      next = taken.send.length > 0 || taken.result !== null ? taken : { ...next, state: taken.state };
    }
    step = next;
  }
  return { result, rounds };
}

interface RunOptions {
  readonly unreachable?: readonly string[];
  readonly rounds?: number;
  readonly configured?: readonly string[];
}

/** The result of a lookup that receives these answers. */
function look(answers: Readonly<Record<string, Identity | null>>): InitializationResult | null {
  let { state } = startInitialization("lookup", "test", regions);
  for (const [region, identity] of Object.entries(answers)) {
    const step = stepInitialization(state, region, identity);
    if (step.result !== null) return step.result;
    state = step.state;
  }
  return null;
}

test("[F3] initialization identifies, mints and enrols before it opens the set", () => {
  const acceptors = acceptorsIn();
  expect(run("initialize", acceptors)).toEqual({
    result: { type: "initialized", members, set: firstSet(members), isNew: true },
    rounds: ["identify", "mint", "enrol", "open"],
  });
  for (const { storage } of acceptors) expect(storage.storedIdentity).toMatchObject({ members, open: true });
});

test("[F3] no acceptor is opened until all have stored the set", () => {
  const acceptors = acceptorsIn();
  run("initialize", acceptors, { rounds: 2 });
  const { result } = run("initialize", acceptors, { unreachable: ["c"] });
  expect(result).toEqual({ type: "unreachable", regions: ["c"] });
  expect(acceptors.map((a) => a.storage.storedIdentity?.open)).toEqual([false, false, false]);
});

test("[F3] a round goes on only when every acceptor has answered it", () => {
  const { state } = startInitialization("initialize", "test", regions);
  const a = stepInitialization(state, "a", { type: "empty" });
  const b = stepInitialization(a.state, "b", { type: "empty" });
  expect([a.send, b.send]).toEqual([[], []]);
  expect(stepInitialization(b.state, "c", { type: "empty" }).send).toHaveLength(3);
});

test("[F3] one acceptor that knows the set to be complete is enough", () => {
  const [a, ...others] = enrolledAcceptors(members);
  expect(a).toBeDefined();
  expect(run("lookup", a === undefined ? [] : [a], { unreachable: ["b", "c"] }).result).toEqual({
    type: "initialized",
    members,
    set: firstSet(members),
  });
  expect(run("initialize", others).result).toEqual({ type: "initialized", members, set: firstSet(members) });
});

test("[F2] an interrupted initialization resumes with the same set", () => {
  for (const rounds of [1, 2, 3]) {
    const acceptors = acceptorsIn();
    run("initialize", acceptors, { rounds });
    for (const acceptor of acceptors) acceptor.fresh = "another-one";
    const { result } = run("initialize", acceptors);
    expect(result?.type).toBe("initialized");
    const stored = acceptors.map((a) => JSON.stringify(a.storage.storedIdentity?.members));
    expect(new Set(stored).size).toBe(1);
    expect(stored[0]?.includes("another-one")).toBe(rounds === 1);
  }
});

test("[F2] two concurrent initializations agree on one set", () => {
  const acceptors = acceptorsIn();
  run("initialize", acceptors, { rounds: 2 });
  run("initialize", acceptors, { rounds: 3 });
  expect(run("initialize", acceptors).result).toEqual({
    type: "initialized",
    members,
    set: firstSet(members),
    isNew: true,
  });
});

test("[F2] an acceptor that was emptied during initialization stops it", () => {
  const acceptors = acceptorsIn();
  run("initialize", acceptors, { rounds: 3 });
  const emptied = acceptors.find((a) => a.region === "b");
  if (emptied !== undefined) Object.assign(emptied, { storage: emptyStorage, fresh: "another-one" });
  expect(run("initialize", acceptors).result).toEqual({ type: "conflict", region: "b" });
});

test("[F2] a retired acceptor stops an initialization", () => {
  const { state } = startInitialization("initialize", "test", regions);
  const a = stepInitialization(state, "a", { type: "empty" });
  const b = stepInitialization(a.state, "b", { type: "retired", reason: "restored" });
  expect(stepInitialization(b.state, "c", { type: "empty" }).result).toEqual({ type: "conflict", region: "b" });
});

test("[F2] data that was initialized with other regions is not initialized again", () => {
  const acceptors = [...enrolledAcceptors(members), new MemoryAcceptor("d")];
  const { result } = run("initialize", acceptors, { configured: ["a", "b", "d"] });
  expect(result).toMatchObject({
    type: "wrong-regions",
    set: { members: ["a", "b", "c"].map((region) => ({ region })) },
  });
  expect(acceptors.at(-1)?.storage).toEqual(emptyStorage);
});

test("[Q2] a duplicate answer or a non-member's answer changes nothing", () => {
  const { state } = startInitialization("initialize", "test", regions);
  const once = stepInitialization(state, "a", { type: "empty" });
  expect(stepInitialization(once.state, "a", { type: "retired", reason: "x" }).state).toBe(once.state);
  expect(stepInitialization(state, "elsewhere", enrolled).state).toBe(state);
});

test("[F6] a lookup writes nothing", () => {
  const acceptors = acceptorsIn();
  expect(run("lookup", acceptors)).toEqual({ result: { type: "uninitialized" }, rounds: ["identify"] });
  for (const { storage } of acceptors) expect(storage).toBe(emptyStorage);
});

test("[F6] a lookup returns unfounded when all calls have ended and a majority knows no complete set", () => {
  expect(look({ a: { type: "empty" }, b: { type: "empty" } })).toBeNull();
  expect(look({ a: { type: "empty" }, b: { type: "empty" }, c: null })).toEqual({ type: "uninitialized" });
  const minted = { type: "minted", incarnation: "a-0000000001" } as const;
  expect(look({ a: minted, b: null, c: { type: "empty" } })).toEqual({ type: "uninitialized" });
});

test("[F6] two emptied acceptors that answer first do not hide the third, which knows the set", () => {
  expect(look({ a: { type: "empty" }, b: { type: "empty" }, c: enrolled })?.type).not.toBe("uninitialized");
});

test("[F6] a lookup without a majority returns unreachable, not unfounded", () => {
  expect(look({ a: { type: "empty" }, b: null, c: null })).toEqual({
    type: "unreachable",
    regions: ["b", "c"],
    mayExist: true,
  });
});

test("[F6] a set that a majority has used is not reported as unfounded after one acceptor retires", () => {
  // A choice was made by a and b alone, and then b noticed that it was restored from a copy.
  const retired = { type: "retired", reason: "restored" } as const;
  expect(look({ b: retired, c: enrolled, a: null })).not.toEqual({ type: "uninitialized" });
});

test("[F6] a set that a majority has used is not reported as unfounded after one acceptor is emptied", () => {
  // The set that c stores names an incarnation of b, so b held one before it was emptied: the set may be complete.
  expect(look({ b: { type: "empty" }, c: enrolled, a: null })).not.toEqual({ type: "uninitialized" });
  const again = { type: "minted", incarnation: "b-0000000002" } as const;
  expect(look({ b: again, c: enrolled, a: null })).not.toEqual({ type: "uninitialized" });
});

const setIn = (names: readonly string[]) => firstSet(names.map((region) => ({ region, incarnation: region })));
const opened = (names: readonly string[]): Identity => ({ ...enrolled, members: setIn(names).members, open: true });

/** How many of these answers a lookup with the lists `d,e,f;a,b,c` needs, and the origin of the set that it finds. */
function lookWithLists(answers: Readonly<Record<string, Identity | null>>): readonly [number, string] | null {
  let { state } = startInitialization("lookup", "test", ["d", "e", "f"], false, [regions]);
  for (const [at, [region, identity]] of Object.entries(answers).entries()) {
    const step = stepInitialization(state, region, identity);
    if (step.result !== null) return [at + 1, step.result.type === "initialized" ? step.result.set.origin : ""];
    state = step.state;
  }
  return null;
}

test("[M29] one answer is enough for a set of the newest list, and one of an earlier list waits for a majority of it", () => {
  const newest = ["d", "e", "f"];
  expect(lookWithLists({ d: opened(newest) })).toEqual([1, setIn(newest).origin]);
  const answers = { a: opened(regions), b: opened(regions), d: null, e: { type: "empty" } } as const;
  expect(lookWithLists(answers)).toEqual([4, setIn(regions).origin]);
});

test("[M29] of two namespaces, a lookup takes the one that more regions of the newest list name", () => {
  const [second, original] = [setIn(regions), { ...setIn(["d", "e", "f"]), epoch: 1, origin: "original" }];
  const moved = { type: "moved", set: original } as const;
  expect(lookWithLists({ d: { type: "moved", set: second }, e: moved, f: moved })).toEqual([3, "original"]);
});
