/**
 * The stream `Election.Observe`: sends each leader and each of its values, once and in order. `/v3/election/observe`
 * cannot continue from a revision. So this file watches the candidates' keys, and resumes that watch after a failure.
 * Upholds I8.
 */
import { pause, type Stream } from "./calls.ts";
import { codes, isCompacted, isTransient, RpcError } from "./errors.ts";
import { etcdLimits } from "./limits.ts";
import type { Header, KeyValue, RangeResponse } from "./messages.ts";
import type { Upstream } from "./upstream.ts";

interface Watched {
  readonly header?: Header;
  readonly canceled?: boolean;
  readonly compact_revision?: string;
  readonly cancel_reason?: string;
  readonly events?: readonly { readonly type?: "DELETE"; readonly kv: KeyValue }[];
}

type Observing = Stream<{ readonly name?: string }, { readonly header: Header; readonly kv: KeyValue }>;

export async function observe(upstream: Pick<Upstream, "call" | "stream">, stream: Observing): Promise<void> {
  for await (const { name = "" } of stream.requests) return new Observer(upstream, stream, name).run();
}

class Observer {
  readonly #upstream: Pick<Upstream, "call" | "stream">;
  readonly #stream: Observing;
  readonly #range: { readonly key: string; readonly range_end: string };
  #leader: KeyValue | undefined;
  /** All changes up to this revision are handled. Null at the start, and if a leader cannot be read at its revision. */
  #revision: number | null = null;

  constructor(upstream: Pick<Upstream, "call" | "stream">, stream: Observing, name: string) {
    const followedBy = (last: string): string =>
      Buffer.concat([Buffer.from(name, "base64"), Buffer.from(last)]).toString("base64");
    this.#upstream = upstream;
    this.#stream = stream;
    this.#range = { key: followedBy("/"), range_end: followedBy("0") };
  }

  async run(): Promise<void> {
    while (!this.#stream.signal.aborted) {
      try {
        await this.#follow(this.#revision ?? (await this.#readLeader(0)));
      } catch (error) {
        if (isCompacted(error)) this.#revision = null;
        else if (!isTransient(error)) throw error;
      }
      await pause(etcdLimits.retryMs, this.#stream.signal);
    }
  }

  async #follow(after: number): Promise<void> {
    const create_request = { ...this.#range, start_revision: String(after + 1) };
    for await (const response of this.#upstream.stream<Watched>("watch", { create_request }, this.#stream).responses) {
      if (response.compact_revision !== undefined) {
        await this.#readLeader(Number(response.compact_revision));
        return;
      }
      if (response.canceled === true) throw new RpcError(codes.unknown, response.cancel_reason ?? "");
      for (const { type, kv } of response.events ?? []) {
        const revision = Number(kv.mod_revision);
        // Skips handled revisions and other candidates. `#readLeader` covers all events of its revision.
        if (revision <= (this.#revision ?? 0) || (this.#leader !== undefined && this.#leader.key !== kv.key)) continue;
        if (this.#leader === undefined || type === "DELETE") await this.#readLeader(revision);
        else await this.#advance(kv, response.header, revision);
      }
      // Advance past the changes of other candidates, so that they are not read again when the watch resumes.
      const last = response.events?.at(-1);
      if (last !== undefined) this.#revision = Math.max(this.#revision ?? 0, Number(last.kv.mod_revision) - 1);
    }
  }

  /** @param at 0 for the current revision. @returns the revision that was read. */
  async #readLeader(at: number): Promise<number> {
    const request = { ...this.#range, sort_order: "ASCEND", sort_target: "CREATE", limit: "1", revision: String(at) };
    const { header, kvs } = await this.#upstream.call<RangeResponse>("kv/range", request, this.#stream);
    const revision = at === 0 ? Number(header?.revision ?? 0) : at;
    await this.#advance(kvs?.[0], header, revision);
    return revision;
  }

  async #advance(leader: KeyValue | undefined, header: Header | undefined, revision: number): Promise<void> {
    const isNew = leader?.key !== this.#leader?.key || leader?.mod_revision !== this.#leader?.mod_revision;
    this.#leader = leader;
    this.#revision = revision;
    if (leader === undefined || !isNew) return;
    if (!this.#stream.send({ header: { ...header, revision: String(revision) }, kv: leader }))
      await this.#stream.drained();
  }
}
