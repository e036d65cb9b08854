/** The monthly bill of a program that the manual teaches: as simulated, and as its page states it. */
import { monthlyBill, prices } from "../../../support/cost/prices.ts";
import { three } from "../../gray/deployment.ts";
import { replace } from "../../library/globals.ts";
import type { World } from "../../world.ts";
import { rootToken, type Program } from "../deployment.ts";
import { priceStandingUse, type StandingCost } from "../standing.ts";
import { runJavaScript, type Host } from "./javascript.ts";
import { runPython } from "./python.ts";
import { read, textAt, type Place } from "./sources.ts";

export interface TaughtProgram extends Place {
  /** The words that state the bill, with `$_` for the figure. A bill within the plan needs none. */
  readonly claim?: { readonly page: string; readonly words: string };
  /** The copies run in three regions, and each has its own gateway. Default: 1. */
  readonly copies?: number;
  /** The copies start evenly within this time. Default: 10 s. */
  readonly startWithinMs?: number;
  /** How many of the program's own Durable Objects never sleep. */
  readonly ownAwakeObjects?: number;
  /** The time whose use is counted. Default: 2 minutes. */
  readonly countedMs?: number;
  /** It runs inside the Worker that contains Synod, so no token is checked. */
  readonly isEmbedded?: boolean;
  /** Turns the page's text into the program that runs, for example by removing the lines that end a demonstration. */
  readonly edit?: (text: string) => string;
  /** The names that the text takes from its surroundings. */
  readonly given?: (host: Host) => Readonly<Record<string, unknown>>;
  /** Another program, which gives this one its work. */
  readonly load?: Program;
}

export const titleOf = ({ file, marker }: Place): string => (marker === undefined ? file : `${file} (${marker})`);

export const isPython = (program: Place): boolean => program.file.endsWith(".py");

export async function simulateBill(program: TaughtProgram): Promise<StandingCost> {
  const { copies = 1, startWithinMs = 10_000, countedMs = 120_000, edit = (text) => text, given, load } = program;
  const text = edit(textAt(program));
  using cleanUp = new DisposableStack();
  // Every other server, such as an instance or a bank, answers at once.
  cleanUp.defer(replace(globalThis, "fetch", async () => Response.json({})));
  // The gateway stamps a request for the time with `Date.now()`.
  let world: World | undefined;
  const realNow = Date.now;
  cleanUp.defer(replace(Date, "now", () => world?.now ?? realNow()));
  const run = async (host: Host): Promise<void> =>
    isPython(program) ? runPython(text, host, cleanUp) : runJavaScript(text, host, given?.(host));

  const cost = await priceStandingUse(
    {
      title: titleOf(program),
      countedMs,
      start(deployment) {
        world = deployment.world;
        const token = program.isEmbedded ? rootToken : deployment.apiToken;
        for (let copy = 0; copy < copies; copy += 1) {
          const main: Program = async (_, process, send) => run({ process, send, copy });
          deployment.start(main, three[copy % three.length], (copy * startWithinMs) / copies, token);
        }
        if (load !== undefined) deployment.start(load, undefined, 10_000);
      },
    },
    "own",
  );
  const use = { ...cost, awakeObjects: cost.awakeObjects + (program.ownAwakeObjects ?? 0) };
  return { ...use, dollars: monthlyBill(use) };
}

/** @returns the plan's price for a program without a claim. @throws {Error} if the page lacks the claim's words. */
export function statedBill({ claim }: Pick<TaughtProgram, "claim">): number {
  if (claim === undefined) return prices.planMonth;
  const [before = "", after = ""] = claim.words.split("$_");
  const pattern = new RegExp(`${RegExp.escape(before)}\\$([\\d,]+(?:\\.\\d\\d)?)${RegExp.escape(after)}`);
  const figure = pattern.exec(read(claim.page).replaceAll(/\s+/g, " "))?.[1];
  if (figure === undefined) throw new Error(`${claim.page} must say "${claim.words}", with the bill in place of $_`);
  return Number(figure.replaceAll(",", ""));
}

/** A stated bill may be off by a tenth. A page that states none promises that the plan covers the program. */
export const isStatedRightly = (program: Pick<TaughtProgram, "claim">, dollars: number): boolean =>
  Math.abs(statedBill(program) - dollars) <= (program.claim === undefined ? 0 : dollars / 10);
