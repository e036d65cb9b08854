/**
 * Programs whose writes lose their first attempt, and whose retries are then refused. Random faults rarely do both to one
 * call. The lost attempt reaches Synod at once, or after the program's next write has begun. They check G6 and G7.
 */
import { op, SynodError } from "../../../../src/client/index.ts";
import { Problem, problemDocument, type ProblemCode } from "../../../../workers/http/responses/problems.ts";
import { violated } from "../../violated.ts";
import type { WholeResponse } from "../foreign-responses.ts";
import { problemResponse } from "../link.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import { recordJobEffects } from "./jobs.ts";
import { keyPrefix, put, recordKeyEffects, startWriters, transact } from "./keys.ts";

/** Synod gives these refusals before the log. So the link can give them too, and leave the request undelivered. */
export const unstoredCodes = [
  "unauthorized",
  "forbidden",
  "too-large",
  "rate-limited",
  "misconfigured",
  "overloaded",
  "quota-exceeded",
] as const satisfies readonly ProblemCode[];

/** The real store gives these. */
export const storedCodes = ["precondition-failed", "out-of-bounds", "not-an-integer"] as const;

type Write = (stage: Stage, program: Program) => Promise<unknown>;

export function refusals(stage: Stage): Workload {
  recordKeyEffects(stage);
  const steps = [...unstoredCodes.map(loseAndRefuse), ...storedCodes.map(loseBeforeStoredRefusal), doubleAndRefuse];
  let turn = stage.rng.whole(0, steps.length - 1);
  const nextStep: Write = async (_, program) => steps[(turn += 1) % steps.length]?.(stage, program);
  const writing = startWriters(stage, [nextStep]);
  return {
    awaited: () => (writing() ? ["liveness", "a call has not ended"] : null),
    end: () => void recordJobEffects(stage),
  };
}

/** Synod refuses single operations of a batch, except for these causes. */
const ofWholeRequest: readonly ProblemCode[] = ["unauthorized", "rate-limited", "misconfigured"];

function refusalOf(code: ProblemCode, body: string): WholeResponse {
  const { operations } = JSON.parse(body) as { readonly operations?: readonly unknown[] };
  if (operations === undefined || ofWholeRequest.includes(code)) return problemResponse(code, "refused", "POST");
  const problem = problemDocument(new Problem(code, "refused"), "POST");
  const results = operations.map(() => ({ status: problem.status, problem }));
  return [{ status: 200, headers: new Headers({ "content-type": "application/json" }) }, JSON.stringify({ results })];
}

/**
 * Runs `work`. The connection of its first write breaks, and Synod gets that request all the same.
 * @param retryOf the response to each retry, or null to let it pass.
 */
async function withLostAttempt<Result>(
  { link, rng }: Program,
  work: () => Promise<Result>,
  retryOf: (body: string) => WholeResponse | null,
): Promise<Result> {
  let lostKey: string | undefined;
  link.script = (idempotencyKey, body) => {
    // The empty write that uses up a key must pass.
    if (body.includes('"key":"-"')) return null;
    if (lostKey === undefined) {
      lostKey = idempotencyKey;
      return { type: "lost", arrivesAfterMs: rng.pick([1, 1_500, 3_000]) };
    }
    const response = idempotencyKey === lostKey ? retryOf(body) : null;
    return response && { type: "refused", response };
  };
  return work().finally(() => (link.script = null));
}

const sharedPuts: Write = async (stage, program) => Promise.all([put(stage, program), put(stage, program)]);

async function batch({ writes }: Stage, program: Program): Promise<void> {
  const marks = [program.mark(), program.mark()];
  const operations = marks.map((mark, at) => op.put(`${keyPrefix}${at}`, mark));
  const ended = await program.call("batch", async () => program.synod.batch(operations));
  const each = SynodError.is(ended) ? (ended.details["results"] as readonly unknown[] | undefined) : undefined;
  for (const [at, mark] of marks.entries()) writes.report(mark, each?.[at] ?? ended);
}

async function enqueue({ writes }: Stage, program: Program): Promise<void> {
  const group = program.mark();
  writes.report(group, await program.call("enqueue", async () => program.synod.enqueue("mail", null, { group })));
}

const loseAndRefuse =
  (code: ProblemCode): Write =>
  async (stage, program) => {
    const write = program.rng.pick<Write>([put, put, sharedPuts, batch, transact, enqueue]);
    await withLostAttempt(
      program,
      async () => write(stage, program),
      (body) => {
        stage.world.count(`lost-before-${code}`);
        return refusalOf(code, body);
      },
    );
    // The lost attempt must not take effect after this write.
    await put(stage, program);
  };

/** The opposite case: a stored refusal holds for the lost attempt too, so it must end the doubt. */
const loseBeforeStoredRefusal =
  (code: (typeof storedCodes)[number]): Write =>
  async (stage, program) => {
    const { synod } = program;
    // After this put, the key exists and is no integer.
    const key = `${keyPrefix}text`;
    if ((await put(stage, program, synod, key)) instanceof Error) return;
    const writes: Record<typeof code, () => Promise<unknown>> = {
      "precondition-failed": async () => synod.put(key, "", { if: "absent" }),
      "out-of-bounds": async () => synod.transact((transaction) => transaction.add("stock", -1, { min: 0 })),
      "not-an-integer": async () => synod.add(key, 1),
    };
    const result = await withLostAttempt(
      program,
      async () => program.call("write", writes[code]),
      () => null,
    );
    if (!SynodError.is(result, code)) return;
    stage.world.count(`lost-before-${code}`);
    if (result.outcome !== "not-applied")
      violated("G7", `the stored refusal ${code} has the outcome ${result.outcome}`);
  };

/** A proxy doubles a put. One copy meets the quota, and the other takes effect. No client can know of that one. */
async function doubleAndRefuse(stage: Stage, program: Program): Promise<void> {
  program.link.script = (_, body) => {
    if (body.includes('"key":"-"')) return null;
    program.link.script = null;
    return { type: "doubled", arrivesAfterMs: 1_500, response: refusalOf("quota-exceeded", body) };
  };
  await put(stage, program);
  program.link.script = null;
  await put(stage, program);
}
