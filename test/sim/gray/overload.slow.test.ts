/** Sales that are too large for one namespace, with the real library. Time is virtual, and the sales are to scale. */
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { SynodError, type Decision, type Synod } from "../../../src/client/index.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { useVirtualGlobals } from "../library/globals.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { usualCommitMs } from "./deployment.ts";
import { startProgram } from "./library.ts";
import { home } from "./quiet-app.ts";
import { deployForSale, runVisits, type Sale } from "./sale.ts";

beforeEach(digestAtOnce);

const scale = 50;

interface LibrarySale extends Omit<Sale, "ids"> {
  readonly timeout?: number;
  readonly saleSeed?: number;
}

/** Lets each visitor run the real library. @returns the decisions, and the number of requests that were repeated. */
async function sellWithLibrary(
  { visitors, isLocal, timeout, saleSeed }: LibrarySale,
  decide: (synod: Synod, visitor: string) => Promise<Decision>,
): Promise<{ readonly decisions: readonly Decision[]; readonly retries: number }> {
  const app = await deployForSale(scale, saleSeed, usualCommitMs);
  onTestFinished(useVirtualGlobals((error) => app.world.fail(error)));
  const token = isLocal ? undefined : app.token.secret;
  const visit = async (gateway: GatewayNode, seed: number): Promise<Decision> =>
    new Promise((resolve) => {
      const main = async (synod: Synod): Promise<void> => resolve(await decide(synod, `visitor-${seed}`));
      startProgram(app, home, main, { gateway, seed, token, timeout });
    });
  const decisions = await runVisits(app, visitors / scale, visit);
  return { decisions, retries: (app.world.counts["request-in-city"] ?? 0) - decisions.length };
}

function expectOneWinner(decisions: readonly Decision[]): void {
  const winners = decisions.flatMap(({ yours }, visitor) => (yours ? [`visitor-${visitor}`] : []));
  expect(winners).toHaveLength(1);
  expect([...new Set(decisions.map(({ value }) => value))]).toEqual(winners);
}

it.each([
  // As the manual says, many calls time out in some of these sales. The last test shows what helps then.
  { way: "through local", visitors: 4_000, isLocal: true, saleSeed: 2 },
  { way: "with an API token", visitors: 3_000, isLocal: false },
])("[G7] the library's retries give $visitors visitors in a second one winner $way", async (sale) => {
  const { decisions, retries } = await sellWithLibrary(sale, async (synod, visitor) => synod.decide("seat", visitor));
  expect(retries).toBeGreaterThan(0);
  expectOneWinner(decisions);
});

it("[G52] with a timeout of five minutes, the library's retries give 6,000 visitors in a second one winner", async () => {
  const sale = { visitors: 6_000, isLocal: false, timeout: 300 };
  const { decisions, retries } = await sellWithLibrary(sale, async (synod, visitor) => synod.decide("seat", visitor));
  expect(retries).toBeGreaterThan(decisions.length);
  expectOneWinner(decisions);
});

it("[G7] a crowd that outlasts the library's retries finds one winner if it calls again with the same keys", async () => {
  let failures = 0;
  const { decisions } = await sellWithLibrary({ visitors: 5_000, isLocal: false }, async (synod, visitor) => {
    for (;;) {
      try {
        return await synod.decide("seat", visitor, { nonce: visitor });
      } catch (error) {
        if (!SynodError.is(error) || failures > 1_000) throw error;
        failures += 1;
        await new Promise((resolve) => setTimeout(resolve, 60_000 * (1 + Math.random())));
      }
    }
  });
  expect(failures).toBeGreaterThan(0);
  expectOneWinner(decisions);
});
