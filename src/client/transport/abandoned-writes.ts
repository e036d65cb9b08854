/**
 * Keeps a write that has failed from taking effect after a later write (SPEC G6).
 *
 * The problem: a put of "a" times out, but its request is still on its way. The program then puts "b". If the first
 * request arrives last, the key ends as "a". Such a write is "abandoned": its call has ended, but a copy may still
 * arrive.
 *
 * The method: Synod accepts only one request for each idempotency key (X1). So before its next write, the client
 * "settles" the abandoned one: it sends an empty write with the same idempotency key. After that, the copy has either
 * been applied, or is refused when it arrives.
 *
 * One case needs more. A request that adds jobs was refused with `queue-full`, and a copy arrives once the queue has
 * room. The empty write makes such a refusal final (X6), but not while a region runs 0.16.0. So a "probe" follows: the
 * same request with a sequence number that Synod refuses. If the request was applied, the probe gets its result.
 * Otherwise Synod stores `out-of-order` under the idempotency key, and that refusal is final.
 */
import { backOff } from "./pauses.ts";
import { problem, SynodError } from "../error.ts";
import { Lifetime, pause } from "../lifetime/limited.ts";
import { jsonBody, type Probe, type Request } from "./request.ts";
import { isInWorker } from "./runtime.ts";

/** No key reaches this version or revision, so the condition of an empty write never holds. */
const never = Number.MAX_SAFE_INTEGER;
/** The key that an empty write names. Any would do. */
const key = "-";
const operation = { delete: { key, if: { modRevision: never } } };

/**
 * How long further writes join a round of empty writes that is under way, in ms. After that they begin their own, because
 * the round may never end: some platforms stop the work of a finished request, and `isInWorker` detects only one.
 */
const sharedMs = 15_000;
/** The most empty writes of one round. They are sent at once, and need no room in a window. */
const roundInProcess = 256;
/**
 * In a Worker, each visitor's write has rounds of its own (G14). After 300 timeouts, each visitor would send 300 requests
 * at once to a Synod that is already overloaded. So rounds are small there.
 */
const roundInWorker = 8;

/**
 * A denial means that the client may write nothing: its API token is refused, or its namespace is deleted (410). The
 * token or the namespace may be valid again when a late copy arrives, so a denial settles nothing.
 */
const isDenial = (status: number): boolean => status === 401 || status === 403 || status === 410;

/** An operation of a batch that changes nothing and only uses up the id of its position, as JSON. */
export const emptyOperation = JSON.stringify(operation);

/**
 * A write that changes nothing and only uses up an idempotency key. The gateway recognises it, and requires no
 * permission.
 * @param operations the size of the abandoned batch, if it was one. Each operation of a batch has its own id.
 */
export function emptyWrite(idempotencyKey: string, operations?: number): Request {
  const body =
    operations === undefined
      ? // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
        { if: [{ key, version: { equal: never } }], then: [{ delete: { key } }] }
      : { operations: Array.from({ length: operations }, () => operation) };
  return {
    method: "POST",
    path: operations === undefined ? "/txn" : "/batch",
    ...jsonBody(body, { "idempotency-key": idempotencyKey }),
    repeatable: "same-effect",
    // The response has the status 200 even if some of its operations have failed.
    accept: ({ json }) => {
      const { results } = json as {
        readonly results: readonly { readonly status?: number; readonly problem?: object }[];
      };
      const denied = results.find(({ status = 200 }) => isDenial(status));
      if (denied !== undefined) throw problem({ ...denied.problem });
      if (results.some(({ status = 200 }) => status > 422)) {
        throw new SynodError("no-quorum", "the outcome of an earlier write is still open", { retryable: true });
      }
    },
  };
}

/** The headers that turn a request into its probe. A new session accepts only the sequence number 1. */
export const probeHeaders = (idempotencyKey: string): Readonly<Record<string, string>> => ({
  "synod-session": idempotencyKey,
  "synod-sequence": "3",
});

/** What the failure of an empty write says about its abandoned write. */
type Failure =
  /** See `isDenial`. The idempotency key is still unused, so the next write must fail. */
  | "denied"
  /** The same after an outage. */
  | "still-open"
  /** The abandoned write has reached Synod first. */
  | "key-was-used"
  /** No retry would pass. The abandoned write counts as settled, or it would block all further writes. */
  | "refused-for-ever";

function meaningOf({ status, retryable }: SynodError): Failure {
  if (isDenial(status)) return "denied";
  if (retryable || status < 400 || status > 422) return "still-open";
  return status === 422 ? "key-was-used" : "refused-for-ever";
}

type Abandoned = Pick<Request, "operations" | "probe">;

export class AbandonedWrites {
  readonly #send: (request: Request) => Promise<unknown>;
  /** The abandoned writes by idempotency key. */
  readonly #writes = new Map<string, Abandoned>();
  /** The round under way, which further writes may join until `#sharedUntil`. */
  #settling: Promise<unknown> | null = null;
  #sharedUntil = 0;
  /** Whether an empty write was denied, and none has passed since. */
  #wasDenied = false;

  constructor(send: (request: Request) => Promise<unknown>) {
    this.#send = send;
  }

  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  add(idempotencyKey: string, { operations, probe }: Abandoned): void {
    this.#writes.set(idempotencyKey, { ...(operations !== undefined && { operations }), probe });
  }

  /**
   * Settles all abandoned writes, in rounds. After a temporary failure it tries again, until `signal` aborts.
   * @throws {SynodError}
   */
  async settle(signal: AbortSignal): Promise<void> {
    while (!this.isEmpty) {
      if (this.#settling === null || performance.now() > this.#sharedUntil) {
        this.#sharedUntil = performance.now() + sharedMs;
        this.#settling = this.#settleRound().finally(() => (this.#settling = null));
        // After this microtask, a Worker may serve another visitor, who must not wait for this one's fetches (G14).
        if (isInWorker()) void Promise.resolve().then(() => (this.#settling = null));
      }
      try {
        await this.#settling;
      } catch (error) {
        if (!(error as SynodError).retryable) throw error;
        await pause(backOff(3), new Lifetime(), signal);
      }
    }
  }

  /** Settles the first few abandoned writes. */
  async #settleRound(): Promise<void> {
    const most = isInWorker() ? roundInWorker : roundInProcess;
    // A revoked token is denied for ever. Each further write then tries one empty write, and not a whole round.
    const writes = [...this.#writes].slice(0, this.#wasDenied ? 1 : most);

    // Move them to the end of the map, so that a concurrent round takes other ones.
    for (const [idempotencyKey, write] of writes) {
      this.#writes.delete(idempotencyKey);
      this.#writes.set(idempotencyKey, write);
    }
    await Promise.all(writes.map(async (write) => this.#settle(...write)));
  }

  async #settle(idempotencyKey: string, { operations, probe }: Abandoned): Promise<void> {
    try {
      await this.#send(emptyWrite(idempotencyKey, operations));
    } catch (error) {
      if (!SynodError.is(error)) throw error;
      switch (meaningOf(error)) {
        case "denied":
          this.#wasDenied = true;
          throw error;
        case "still-open":
          throw error;
        case "key-was-used":
          if (probe !== undefined) await this.#probe(idempotencyKey, probe);
          break;
        case "refused-for-ever":
          break;
      }
    }
    this.#wasDenied = false;
    this.#writes.delete(idempotencyKey);
  }

  async #probe(idempotencyKey: string, probe: Probe): Promise<void> {
    const headers = {
      ...probe.fence?.headers,
      ...probeHeaders(idempotencyKey),
      "content-type": "application/json",
      "idempotency-key": idempotencyKey,
    };
    try {
      await this.#send({ method: "POST", path: probe.path, body: probe.body, headers, repeatable: "same-effect" });
    } catch (error) {
      if (!SynodError.is(error)) throw error;
      // A probe is meant to be refused, so only a closed client or a temporary failure leaves the write unsettled.
      // `quota-exceeded` is an exception: in a full namespace, the probe would block the deletions that free space.
      const { retryable, code } = error;
      if (code === "closed" || (retryable && code !== "quota-exceeded")) throw error;
    }
  }
}
