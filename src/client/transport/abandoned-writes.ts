/**
 * Tracks writes whose call has ended while a copy of the request may still be on its way. Such a copy could undo a
 * later write of the client. So before the next write, the client sends an empty write with the same idempotency key.
 * After that, the copy has either been applied, or is refused when it arrives (SPEC X1).
 *
 * The empty write also makes a temporary refusal final, such as `queue-full` (X6). While a region runs 0.16.0, it does not.
 * So for jobs a probe follows: the same request with a sequence number that Synod refuses. If the request was applied, the
 * probe gets its result. Otherwise Synod stores `out-of-order` under the key, and that refusal is final.
 */
import { backOff } from "./pauses.ts";
import { problem, SynodError } from "../error.ts";
import { Lifetime, pause } from "../lifetime/limited.ts";
import { jsonBody, type Probe, type Request } from "./request.ts";
import { isInWorker } from "./runtime.ts";

const never = Number.MAX_SAFE_INTEGER;
const key = "-";
/**
 * How long later writes wait for a `settle` that is in progress, in ms. Limited, because a platform that `isInWorker`
 * does not detect may also stop the work of a request that has ended.
 */
const sharedMs = 15_000;
/**
 * The empty writes that are sent at once. They need no room in a window. In a Worker, each later write has rounds of its
 * own (G14). After 300 timeouts, each visitor would otherwise send 300 requests to a Synod that is already overloaded.
 */
const roundInProcess = 256;
const roundInWorker = 8;
const operation = { delete: { key, if: { modRevision: never } } };

/**
 * The client may write nothing at the moment: its API token is refused, or its namespace is deleted (410). Both can
 * return before a late copy arrives.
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

type Abandoned = Pick<Request, "operations" | "probe">;

export class AbandonedWrites {
  readonly #send: (request: Request) => Promise<unknown>;
  /** The abandoned writes by idempotency key. */
  readonly #writes = new Map<string, Abandoned>();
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
   * Uses up the keys of all abandoned writes. Concurrent callers share these requests, and retry them if they time out
   * before the caller's own deadline. In a Worker they share them only until the next microtask, because a later caller
   * may belong to another request (SPEC G14).
   * @throws {SynodError}
   */
  async settle(signal: AbortSignal): Promise<void> {
    while (!this.isEmpty) {
      if (this.#settling === null || performance.now() > this.#sharedUntil) {
        this.#sharedUntil = performance.now() + sharedMs;
        this.#settling = this.#settleRound().finally(() => (this.#settling = null));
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

  /** A denial may last for ever. Each further write then costs one empty write, and not one for each abandoned write. */
  async #settleRound(): Promise<void> {
    const most = isInWorker() ? roundInWorker : roundInProcess;
    const writes = [...this.#writes].slice(0, this.#wasDenied ? 1 : most);
    // They go to the end, so that a concurrent round takes other ones.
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
      // 422 means that the abandoned write has used the key. After an outage or a denial the key is still unused, so the
      // next write must fail. Any other refusal is ignored, because it would block all further writes for ever.
      if (!SynodError.is(error)) throw error;
      const { status, retryable } = error;
      this.#wasDenied ||= isDenial(status);
      if (retryable || isDenial(status) || status < 400 || status > 422) throw error;
      if (status === 422 && probe !== undefined) await this.#probe(idempotencyKey, probe);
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
      // A full namespace refuses the probe too, and must not block the writes that free its space.
      if (!SynodError.is(error)) throw error;
      const { retryable, code } = error;
      if (code === "closed" || (retryable && code !== "quota-exceeded")) throw error;
    }
  }
}
