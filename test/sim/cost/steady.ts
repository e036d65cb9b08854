/** The monthly bill of calls at a steady rate. Used by `npm run cost -- steady`, which writes the manual's table, and its test. */
import { three } from "../gray/deployment.ts";
import type { Program } from "./deployment.ts";
import { priceStandingUse, type StandingCost } from "./standing.ts";

/** The columns of the table, in calls a second. */
export const steadyRates: readonly number[] = [0.3, 1, 3, 10, 30];

export interface SteadyCall {
  /** Its row in the manual. */
  readonly title: string;
  /** `shared`: one gateway in each region checks an API token. `each`: a new gateway does so for each call. */
  readonly check: "shared" | "each";
  readonly request: (count: number) => readonly [path: string, init: RequestInit];
}

const transaction: SteadyCall["request"] = (count) => {
  const key = `orders/${count}`;
  const body = `{"if":[{"key":"${key}","version":{"equal":0}}],"then":[{"put":{"key":"${key}","value":"v"}}]}`;
  const headers = { "content-type": "application/json", "idempotency-key": `the-key-of-order-${count}` };
  return ["/txn", { method: "POST", headers, body }];
};

const list: SteadyCall["request"] = () => ["/kv?prefix=f", {}];

export const steadyCalls = {
  write: {
    title: "Writes: `put`, `delete`, `POST /txn`, or an instance's `update`",
    check: "shared",
    request: transaction,
  },
  read: { title: "Reads: `get`, a page of `list`, or a lookup", check: "shared", request: list },
  "checked-read": { title: "Reads that each [check a token](#api-tokens-and-gateways)", check: "each", request: list },
} as const satisfies Readonly<Record<string, SteadyCall>>;

/** The calls come from the three regions in turn. Each comes at a random moment of its share of the time. */
export async function priceSteadyCalls(
  { title, check, request }: SteadyCall,
  perSecond: number,
): Promise<StandingCost> {
  const everyMs = 1000 / perSecond;
  const countedMs = Math.max(10_000, 60 * everyMs);
  return priceStandingUse(
    {
      title,
      countedMs,
      start(deployment) {
        const { world } = deployment;
        const call = (count: number): void => {
          const program: Program = async (_synod, _process, send) => {
            const response = await send(...request(count));
            if (!response.ok) throw new Error(await response.text());
          };
          deployment.start(program, three[count % three.length], world.between(0, everyMs));
          world.after(everyMs, () => call(count + 1));
        };
        call(0);
      },
    },
    check === "shared" ? "shared" : "own",
  );
}
