/** The stream `Election.Observe`: the current leader and its value, and every change of them. */
import type { Revision } from "../../../../src/support/brand.ts";
import type { Entry } from "../../../../src/store/shared/entry.ts";
import { startOf, type StoreEvent } from "../../../../src/store/engine/history/events.ts";
import type { KeyRange } from "../../../../src/store/shared/transaction.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { isSpent, pause, watchedUntil, type RequestContext } from "../../../context.ts";
import { namespaceDeleted } from "../../../replica-client/tombstones.ts";
import { readEvents } from "../../../replica-client/watching/watching.ts";
import { header, keyValue } from "../responses.ts";
import type { EtcdCall } from "../calls.ts";
import { firstEntry, waitListOf } from "./concurrency.ts";
import { JsonStream } from "../streams/json-stream.ts";
import type { Message } from "../message.ts";
import type { WaitList } from "./entries.ts";
import { isDenial } from "../../../http/permissions/permit.ts";

/** The pause before a retry when no replica has answered. */
const pauseMs = 1_000;

export async function observe(call: EtcdCall, from: Message): Promise<Response> {
  const waitList = waitListOf(from.bytes("name"));
  const { context } = call;
  const lines = new JsonStream(context, call.signal);
  const observer = new Observer(watchedUntil(context, lines.gone), lines, waitList);
  call.context.afterwards(observer.run().catch(async (error: unknown) => lines.fail(error)));
  return lines.response();
}

class Observer {
  readonly #context: RequestContext;
  readonly #lines: JsonStream;
  readonly #waitList: WaitList;

  constructor(context: RequestContext, lines: JsonStream, waitList: WaitList) {
    this.#context = context;
    this.#lines = lines;
    this.#waitList = waitList;
  }

  async run(): Promise<void> {
    while (!this.#lines.gone.aborted) {
      if (isSpent(this.#context)) return this.#lines.close();
      try {
        await this.#reign();
      } catch (error) {
        if (!(error instanceof Problem) || error.code === "internal" || isDenial(error)) throw error;
        // A new error, because the unknown outcome of the interrupted call would be reported as a timeout.
        if (error.code === "namespace-deleted") throw namespaceDeleted(this.#context);
        // Compacted history is no error here, because the current leader is read again.
        if (error.code !== "revision-compacted") await pause(this.#context, pauseMs);
      }
    }
  }

  /** Follows one leader until its wait list entry is deleted. */
  async #reign(): Promise<void> {
    const { result, revision: at } = await firstEntry(this.#context, this.#waitList);
    const [first] = result.entries;
    if (first === undefined) return this.#untilCandidate(at);
    await this.#sendLeader(first, at);
    await this.#each({ key: first.key, end: null }, at, async ({ type, entry }) => {
      if (type === "put") await this.#sendLeader(entry, entry.modRevision);
      return type === "put";
    });
  }

  async #untilCandidate(since: Revision): Promise<void> {
    await this.#each(this.#waitList.range, since, async ({ type }) => type === "delete");
  }

  /** Reads the events after a revision until `step` returns false. */
  async #each(range: KeyRange, since: Revision, step: (event: StoreEvent) => Promise<boolean>): Promise<void> {
    const followed = { range, puts: true, deletes: true, previous: false };
    for (let from = startOf(since + 1); !this.#lines.gone.aborted && !isSpent(this.#context);) {
      const { events, next } = await readEvents(this.#context, followed, from);
      if (events.length === 0 && this.#lines.tooSilent) await this.#lines.blank();
      for (const event of events) if (!(await step(event))) return;
      from = next;
    }
  }

  async #sendLeader(entry: Entry, at: number): Promise<void> {
    const responseHeader = header(this.#context, this.#context.regions[0] ?? "", at);
    await this.#lines.write({ result: { header: responseHeader, kv: keyValue(entry) } });
  }
}
