/** The calls of rate limits that `npm run cost` counts. */
import { Synod, type LimitOptions } from "../../src/client/index.ts";
import { inTurn, together, type Client } from "../../test/support/cost/client.ts";
import type { Operation } from "./operations.ts";

const wide = { limit: 1_000_000, per: 3600 };
const narrow = { limit: 1, per: 3600 };

/** @param callers call at once, in each of the rounds. @throws {Error} if a call has another result than `allowed`. */
const calls =
  (rounds: number, callers: number, nameOf: (round: number) => string, options: LimitOptions, allowed = true) =>
  async ({ url }: Client): Promise<void> => {
    const synod = new Synod(url);
    await inTurn(rounds, async (round) =>
      together(callers, async () => {
        if ((await synod.limit(nameOf(round), options)).allowed !== allowed)
          throw new Error("a call has a wrong result");
      }),
    );
  };

const one = (): string => "api";
const each = (round: number): string => `login/${round}`;

async function exhaust(client: Client): Promise<void> {
  await inTurn(2, async () => client.ask("POST", "/limits/api", narrow));
}

export const rateLimits: readonly Operation[] = [
  { title: "limit, one caller", times: 100, run: calls(100, 1, one, wide) },
  { title: "limit, a new name each time", times: 100, run: calls(100, 1, each, wide) },
  { title: "limit, 64 callers on one name", times: 20 * 64, run: calls(20, 64, one, wide) },
  { title: "limit with `reserve: 10`", times: 500, run: calls(500, 1, one, { ...wide, reserve: 10 }) },
  { title: "limit with `reserve: 100`", times: 5_000, run: calls(5_000, 1, one, { ...wide, reserve: 100 }) },
  {
    title: "limit, refused by the store",
    times: 100,
    prepare: calls(100, 1, each, narrow),
    run: calls(100, 1, each, narrow, false),
  },
  {
    title: "limit, refused by the gateway",
    times: 100,
    prepare: exhaust,
    run: async (client) => inTurn(100, async () => client.ask("POST", "/limits/api", narrow)),
  },
  {
    title: "limit, refused by the library",
    times: 10_000,
    prepare: exhaust,
    run: calls(10_000, 1, one, narrow, false),
  },
];
