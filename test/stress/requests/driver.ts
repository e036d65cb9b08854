/** Decides which requests a run sends on one stage, and counts what they reach. */
import { createHash } from "node:crypto";
import { requestOf } from "./encoding.ts";
import { isRecord, withValue, type Draft, type Field } from "./fields.ts";
import { curlOf, type Reply } from "./http.ts";
import { judge, relatedTo } from "./judge.ts";
import type { Route } from "./routes.ts";
import type { Stage } from "./stage.ts";
import type { Tally } from "./tally.ts";
import { growthsOf, largestAccepted, randomDrafts } from "./values.ts";

type Values = Readonly<Record<string, unknown>>;

/** These routes revoke the token that calls them, so they get a token of their own. */
const revokesCaller = /^DELETE \/tokens\/self|acl\/logout/;

/** Any other reply shows that the value has passed the checks of its form. */
const isRefused = ({ status }: Reply): boolean => [400, 413, 414, 422, 431].includes(status);

export const numberOf = (...parts: readonly unknown[]): number =>
  createHash("sha256").update(parts.join(" ")).digest().readInt32BE();

/** Replaces the values of the document's examples by those of things that exist. */
export function withReal<Value>(value: Value, real: Values): Value {
  if (Array.isArray(value)) return value.map((item: unknown) => withReal(item, real)) as Value;
  if (!isRecord(value)) return value;
  const realOf = (key: string, one: unknown): unknown =>
    one === undefined || typeof one === "object" ? withReal(one, real) : (real[key] ?? one);
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, realOf(key, one)])) as Value;
}

export class Driver {
  readonly #url: string;
  readonly #stage: Stage;
  readonly #seed: number;
  readonly #tally: Tally;
  /** Fields of one name often have one limit, so the last limit is the first guess. */
  readonly #guesses = new Map<string, number>();
  #sent = 0;

  constructor(url: string, stage: Stage, seed: number, tally: Tally) {
    this.#url = url;
    this.#stage = stage;
    this.#seed = seed;
    this.#tally = tally;
  }

  /** Sends the route's example, and then random requests. A quarter of them have the limited token. */
  async sendRandom(given: Route, round: number, count: number): Promise<void> {
    const { route, real } = await this.#furnished(given);
    const { secret, ...known } = real;
    const realValues = Object.values(known).filter((value) => value !== undefined);
    const drafts = await randomDrafts(route, realValues, numberOf(this.#seed, route.name, round), count);

    await this.#send(route, route.example, secret, false);
    for (const [at, draft] of drafts.entries()) await this.#send(route, draft, secret, (at + round) % 4 === 0);
  }

  /** Finds the limits of the fields, and sends each largest value beside all neighbours. */
  async searchLimits(given: Route, isChosen: (field: Field) => boolean): Promise<void> {
    const hasLimit = (field: Field): boolean => isChosen(field) && growthsOf(field).length > 0;
    if (!given.fields.some(hasLimit)) return;
    const { route, real } = await this.#furnished(given);

    for (const field of route.fields.filter(hasLimit)) {
      for (const growth of growthsOf(field)) {
        const accepts = async (draft: Draft, size: number, isAtLimit = false): Promise<boolean> =>
          !isRefused(
            await this.#send(route, withValue(draft, field.at, growth.valueOf(size)), real["secret"], false, isAtLimit),
          );
        const [full, bare] = field.drafts;
        const differs = JSON.stringify(full) !== JSON.stringify(bare);
        const draft = (await accepts(full, growth.least))
          ? full
          : differs && (await accepts(bare, growth.least))
            ? bare
            : null;
        if (draft === null) continue;

        const key = `${field.at[0]} ${field.at.findLast((one) => typeof one === "string")} ${growth.name}`;
        const limit = await largestAccepted(growth, this.#guesses.get(key), async (size) => accepts(draft, size));
        const isNew = limit !== this.#guesses.get(key);
        this.#guesses.set(key, limit);
        if (limit < growth.most) this.#tally.limits += 1;
        if (isNew) await accepts(draft, limit, true);
      }
      this.#tally.searchedFields += 1;
    }
  }

  async #furnished(route: Route): Promise<{ readonly route: Route; readonly real: Values }> {
    const real = await this.#stage.furnish(route.name);
    const fields = route.fields.map((field) => ({ ...field, drafts: withReal(field.drafts, real) }));
    return { route: { ...route, example: withReal(route.example, real), fields }, real };
  }

  async #send(route: Route, draft: Draft, spareSecret: unknown, isLimited: boolean, isAtLimit = false): Promise<Reply> {
    const { root, limited, neighbours } = this.#stage;
    const usual = isLimited ? limited : root;
    const sender = revokesCaller.test(route.name) ? { ...root, secret: String(spareSecret) } : usual;
    const request = requestOf(route, draft, sender);

    this.#sent += 1;
    const choices = this.#sent % 4 > 0 ? relatedTo(request, neighbours) : neighbours;
    const turn = Math.abs(numberOf(this.#seed, this.#sent)) % choices.length;
    const { reply, faults } = await judge(
      this.#url,
      route,
      request,
      isAtLimit ? neighbours : choices.slice(turn, turn + 1),
      neighbours,
    );

    this.#tally.count(route.name, reply, sender === limited);
    for (const { kind, detail } of faults) {
      this.#tally.fail(
        `${kind}: ${route.name}`,
        () => `${detail}\n  with the ${sender === root ? "root" : "limited"} token: ${curlOf(request)}`,
      );
    }
    return reply;
  }
}
