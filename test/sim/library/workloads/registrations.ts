/** Programs that register one instance again and again, and update it, each time with a new mark. They check G6 and G7. */
import { violated } from "../../violated.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import type { TrueChange } from "../truth.ts";

const prefix = "sweb\0i";

/** What the library has confirmed to the owner of an instance. */
interface Confirmed {
  /** The mark of the registration that is in force. Null before it is confirmed, and once its release has begun. */
  current: string | null;
  /** The marks of confirmed registrations that a confirmed release or registration has followed. */
  readonly replaced: Set<string>;
}

export function registrations(stage: Stage): Workload {
  const owners = new Map<string, Confirmed>();
  const programs = new Set<Program>();
  stage.truth.listeners.push((change) => {
    const confirmed = change.key.startsWith(prefix) ? owners.get(change.key.split("\0")[2] ?? "") : undefined;
    if (confirmed !== undefined) checkChange(change, confirmed);
  });
  for (const name of ["owner0", "owner1", "owner2"]) {
    stage.start(name, async (program) => {
      const confirmed = { current: null, replaced: new Set<string>() };
      owners.set(program.process.name, confirmed);
      programs.add(program);
      await own(stage, program, confirmed);
    });
  }
  return {
    awaited: () => {
      const listed = stage.truth.keys(prefix).map(({ mark }) => mark);
      const isListed = ({ process }: Program): boolean => listed.includes(owners.get(process.name)?.current ?? "");
      const missing = [...programs].find((program) => program.process.isAlive && !isListed(program));
      return missing === undefined ? null : ["liveness", `${missing.process.name} is not registered`];
    },
  };
}

function checkChange({ mark, before, revision, isExpiry }: TrueChange, { current, replaced }: Confirmed): void {
  if (mark !== null && mark !== before && replaced.has(mark))
    violated("G6", `the registration ${mark} came back at revision ${revision}, after a later write had returned`);
  if (mark === null && before === current && !isExpiry)
    violated("G6", `an earlier release removed the registration ${current} at revision ${revision}`);
}

/** The last registration stays. */
async function own(stage: Stage, program: Program, confirmed: Confirmed): Promise<void> {
  const { truth, world } = stage;
  const { rng, synod, process } = program;
  const earlier: string[] = [];
  const replaceEarlier = (): void => earlier.splice(0).forEach((mark) => confirmed.replaced.add(mark));
  for (; ; await program.sleep(0, rng.pick([10, 4_000]))) {
    const mark = program.mark();
    const onState = (state: string): void => world.count(`registration-${state}`, mark);
    const options = {
      instance: process.name,
      address: "10.0.0.1",
      port: 80,
      ttl: rng.pick([5, 10]),
      meta: { mark },
      onState,
    };
    const registration = await program.call("registration", async () => synod.register("web", options));
    const outcome = stage.writes.outcomeOf(registration, mark);
    const wasApplied = truth.changes.some((change) => change.mark === mark);
    if (outcome !== "unknown" && wasApplied !== (outcome === "applied"))
      violated("G7", `the registration ${mark} was reported as ${outcome}`);
    if (registration instanceof Error) continue;
    replaceEarlier();
    earlier.push(mark);
    confirmed.current = mark;
    await program.sleep(100, 12_000);
    if (stage.hasFaults && rng.pick([true, false])) {
      // Two updates at once. A failed one may still be applied, and a later write then has an earlier mark again.
      const marks = [program.mark(), program.mark()];
      const updates = marks.map(async (next) =>
        program.call("update", async () => registration.update({ meta: { mark: next } })),
      );
      const results = await Promise.all(updates);
      for (const [at, next] of marks.entries()) {
        if (!(results[at] instanceof Error)) {
          replaceEarlier();
          confirmed.current = next;
        }
        earlier.push(next);
      }
      await program.sleep(100, 6_000);
    }
    // After a failed update, either mark may be stored.
    if (!stage.hasFaults && earlier.at(-1) === confirmed.current) return;
    confirmed.current = null;
    if (!(await registration.release())) continue;
    world.count("registration-released", mark);
    const ownMarks = [...earlier];
    replaceEarlier();
    if (truth.keys(prefix).some((one) => one.mark !== null && ownMarks.includes(one.mark)))
      violated("G7", `the registration ${mark} exists, although its release was confirmed`);
  }
}
