/** Parses the command line of `npm run bench`. Called only by `bench/main.ts`. */
import { parseArgs } from "node:util";

export const help = `Synod beside etcd and BullMQ, on this machine.

  npm run bench -- throughput [flags]

  --quick              one round of 1 s: within three minutes
  --rounds N           how often everybody has a turn (5)
  --seconds N          how long a turn is (2)
  --connections A,B    1, or multiples of 3 (1,15,63,255)
  --callers A,B        concurrent calls of a library (1,64,512)
  --burst N            the library's puts at once, for its peak memory (100000; with --quick 10000)
  --watchers N         of the fan-out (500)
  --only A,B           of library, decisions, puts, linearizable, local, mixed, batch, fan-out,
                       bridge (these by default), library-decisions and library-locks (parts of library)
  --json FILE          every round, for programs

Needs etcd and wrk. For BullMQ, the part "library" needs redis-server and the npm registry.
`;

const parts = ["library", "decisions", "puts", "linearizable", "local", "mixed", "batch", "fan-out", "bridge"] as const;
/** These run only if they are named. */
const extras = ["library-decisions", "library-locks"] as const;
const known = [...parts, ...extras];

export type Part = (typeof known)[number];

export interface Options {
  readonly rounds: number;
  readonly seconds: number;
  /** The warm-up of each system before the first turn. */
  readonly preparedSeconds: number;
  /** The unmeasured start of each turn. */
  readonly warmUpSeconds: number;
  readonly connections: readonly number[];
  readonly callers: readonly number[];
  readonly burst: number;
  readonly watchers: number;
  readonly only: ReadonlySet<Part>;
  readonly json: string | undefined;
}

/** @returns null if help is wanted. Throws a TypeError that says what is wrong. */
export function readOptions(args: readonly string[]): Options | null {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      quick: flag,
      help: flag,
      rounds: text,
      seconds: text,
      connections: text,
      callers: text,
      burst: text,
      watchers: text,
      only: text,
      json: text,
    },
  });
  if (values.help === true) return null;
  const quick = values.quick === true;
  const connections = (values.connections ?? "1,15,63,255").split(",");
  return {
    rounds: count("rounds", values.rounds ?? (quick ? "1" : "5")),
    seconds: count("seconds", values.seconds ?? (quick ? "1" : "2")),
    preparedSeconds: quick ? 1 : 10,
    warmUpSeconds: quick ? 0 : 1,
    connections: connections.map((one) => connectionCount(one)),
    callers: (values.callers ?? "1,64,512").split(",").map((one) => count("callers", one)),
    burst: count("burst", values.burst ?? (quick ? "10000" : "100000")),
    watchers: count("watchers", values.watchers ?? "500"),
    only: new Set(values.only?.split(",").map(part) ?? parts),
    json: values.json,
  };
}

function count(name: string, text: string): number {
  if (!/^[1-9]\d{0,5}$/.test(text)) throw new TypeError(`--${name} is a whole number from 1 to 999999`);
  return Number(text);
}

/** The connections must divide evenly among the gateways. */
function connectionCount(text: string): number {
  const connections = count("connections", text);
  if (connections !== 1 && connections % 3 !== 0) throw new TypeError("--connections are 1 or multiples of 3");
  return connections;
}

function part(text: string): Part {
  const found = known.find((one) => one === text);
  if (found === undefined) throw new TypeError(`--only knows ${known.join(", ")}`);
  return found;
}
