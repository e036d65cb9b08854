/**
 * Measures for how long each object would be billed as awake: while it has a timer, an open call or a running request.
 * Cloudflare does not bill an idle object that could hibernate. Used by `entry.ts`.
 */

/** A local call takes no time to wait for a disk. This much is assumed for each call, in ms. */
const leastCallMs = 50;

export class Awake {
  #open = 0;
  /** The time up to which `#ms` counts. */
  #until = 0;
  #ms = 0;

  get isAwake(): boolean {
    return this.#open > 0 || performance.now() < this.#until;
  }

  get ms(): number {
    if (this.#open > 0) this.#countUpTo(performance.now());
    return this.#ms;
  }

  /** @returns a function that ends this reason to be awake. */
  begin(leastMs = 0): () => void {
    const now = performance.now();
    if (this.#open === 0) this.#until = Math.max(this.#until, now);
    this.#open += 1;
    this.#countUpTo(now + leastMs);
    return () => {
      this.#countUpTo(performance.now());
      this.#open -= 1;
    };
  }

  /** Handles a call. The object stays awake until a returned promise has settled. */
  call<Result>(work: () => Result): Result {
    const end = this.begin(leastCallMs);
    this.enter();
    const result = work();
    Promise.resolve(result).then(end, end);
    return result;
  }

  /** The timers that the running code sets belong to this object. */
  enter(): void {
    running.object = this;
    queueMicrotask(() => (running.object = null));
  }

  #countUpTo(at: number): void {
    this.#ms += Math.max(0, at - this.#until);
    this.#until = Math.max(this.#until, at);
  }
}

/** Null while the gateway runs. */
export const running: { object: Awake | null } = { object: null };

const objects = new Map<string, Awake>();

/** Also counts the object's own calls. Each step of an object begins with a transaction. */
export function awakeOf(kind: string, ctx: DurableObjectState): Awake {
  const name = `${kind} ${ctx.id.name ?? ctx.id.toString()}`;
  const awake = objects.get(name) ?? new Awake();
  objects.set(name, awake);
  const { storage } = ctx;
  const [waitUntil, transactionSync] = [ctx.waitUntil.bind(ctx), storage.transactionSync.bind(storage)];
  ctx.waitUntil = (work) => waitUntil(work.finally(awake.begin()));
  storage.transactionSync = (work) => {
    awake.enter();
    return transactionSync(work);
  };
  return awake;
}

export const isAnyAwake = (): boolean => [...objects.values()].some(({ isAwake }) => isAwake);

/** By kind and name of the object. */
export const awakeMs = (): Readonly<Record<string, number>> =>
  Object.fromEntries([...objects].map(([name, { ms }]) => [name, ms]));
