/**
 * The bank and the warehouse, as the guide describes them. Each does its work once for an order number, and so ignores a
 * second request even after an undo. A request takes effect although its sender has crashed or hung up. The warehouse also
 * reserves single items. It always refuses to reserve some of them, and to release others.
 */
import { running } from "../library/client-process.ts";
import type { Town } from "./town.ts";

export const env = { BANK_URL: "http://bank", WAREHOUSE_URL: "http://warehouse" };

/** Longer than the timeout of a push. Shorter than what is left of a lease when a worker begins a job (SPEC G3). */
export const slowestMs = 11_000;

const behaviours = ["works", "works", "works", "slow", "slow", "loses", "hangs", "down", "declines"] as const;
type Behaviour = (typeof behaviours)[number];

export const itemUrl = (number: number, item: string): string => `${env.WAREHOUSE_URL}/items/${number}/${item}`;

/** An item's name says what the warehouse refuses. */
export const itemKinds = { plain: "plain", soldOut: "sold-out", stuck: "stuck" } as const;

function behaviourForItem(method: string, url: string): Behaviour {
  const refused = method === "PUT" ? itemKinds.soldOut : itemKinds.stuck;
  return url.endsWith(refused) ? "declines" : "works";
}

export class Outside {
  /** By URL, such as `http://bank/payments/7`. */
  readonly #work = new Map<string, "done" | "undone">();
  /** A behaviour lasts for some requests, so that it can use up the attempts of a job. */
  readonly #lasting = new Map<string, { readonly behaviour: Behaviour; readonly left: number }>();
  readonly #town: Town;

  constructor(town: Town) {
    this.#town = town;
  }

  stateOf(number: number): { readonly isPaid: boolean; readonly isShipped: boolean } {
    return {
      isPaid: this.#work.get(`${env.BANK_URL}/payments/${number}`) === "done",
      isShipped: this.#work.get(`${env.WAREHOUSE_URL}/parcels/${number}`) === "done",
    };
  }

  isReserved(number: number, item: string): boolean {
    return this.#work.get(itemUrl(number, item)) === "done";
  }

  /** The `fetch` of the guide's handlers. */
  readonly fetch = async (url: string, { method = "GET", signal }: RequestInit): Promise<Response> => {
    const { world, rng } = this.#town;
    const sender = running.getStore();
    const behaviour = url.includes("/items/") ? behaviourForItem(method, url) : this.#behaviourFor(`${method} ${url}`);
    world.count(`service-${behaviour}`, `${method} ${url}`);

    const { promise, resolve, reject } = Promise.withResolvers<Response>();
    signal?.addEventListener("abort", () => reject(new Error("the request has timed out")));
    const respond = (status: number): void => sender?.receive(20, () => resolve(new Response(null, { status })));
    world.after(behaviour === "slow" ? rng.between(slowestMs / 2, slowestMs) : 50, () => {
      if (behaviour === "down") return respond(500);
      if (behaviour === "declines") return respond(402);
      this.#apply(method, url);
      if (behaviour === "loses") sender?.receive(20, () => reject(new Error("the connection was reset")));
      else if (behaviour !== "hangs") respond(200);
    });
    return promise;
  };

  #behaviourFor(request: string): Behaviour {
    const { rng, hasFaults } = this.#town;
    if (!hasFaults) return "works";
    const known = this.#lasting.get(request);
    const { behaviour, left } = known?.left ? known : { behaviour: rng.pick(behaviours), left: rng.pick([1, 3]) };
    this.#lasting.set(request, { behaviour, left: left - 1 });
    return behaviour;
  }

  #apply(method: string, url: string): void {
    const state = this.#work.get(url);
    if (method === "PUT" && state === undefined) this.#work.set(url, "done");
    if (method === "DELETE" && state === "done") this.#work.set(url, "undone");
    this.#town.world.count(`${method}-finds-${state ?? "nothing"}`, url);
  }
}
