/** A model of Synod's `/v3/watch` on fake timers: a list of events, API tokens with prefixes, and faults. */
import { failing, RpcError } from "../../../../../src/bridges/etcd/errors.ts";
import type { StreamOptions, Upstream } from "../../../../../src/bridges/etcd/upstream.ts";
import type { CreateRequest, EventJson, WatchResponse } from "../../../../../src/bridges/etcd/watch/messages.ts";

export const b64 = (text: string): string => Buffer.from(text, "latin1").toString("base64");
export const textOf = (base64 = ""): string => Buffer.from(base64, "base64").toString("latin1");
export const revisionOf = ({ kv }: EventJson): number => Number(kv?.mod_revision);

/** A put, or with null a deletion. */
export type Change = readonly [key: string, value: string | null];

type Response = WatchResponse<EventJson> & { readonly synod_ranges?: boolean };

export interface Request {
  readonly create_request?: CreateRequest & {
    readonly synod_ranges?: readonly CreateRequest[];
    readonly synod_resume?: boolean;
  };
  readonly synod_once?: boolean;
}

export function isInRange({ key, range_end: rangeEnd }: CreateRequest, name: string): boolean {
  const [first, end] = [textOf(key), textOf(rangeEnd)];
  return end === "" ? name === first : name >= first && (end === "\0" || name < end);
}

export function asRequested(request: CreateRequest, event: EventJson): EventJson {
  const { prev_kv: _, ...plain } = event;
  return request.prev_kv === true ? event : plain;
}

const denied = "etcdserver: permission denied";
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export class ModelSynod implements Pick<Upstream, "stream"> {
  events: EventJson[] = [];
  revision = 1;
  compacted = 0;
  clusterId = "7";
  /** The prefixes that each limited token may read. Without a token, all keys can be read. */
  readonly tokens = new Map<string, readonly string[]>();
  readonly requests: Request[] = [];
  /** The requests whose responses have not ended. */
  readonly open = new Set<Request>();
  /** Thrown for each request and each open response. */
  failure: RpcError | null = null;
  /** Responses neither continue nor end. */
  isSilent = false;
  /** The reason with which watches are cancelled. */
  cancelReason: string | null = null;
  eventsPerMessage = 1000;
  latencyMs: (request: Request) => number = () => 1;
  /** False if a list of ranges is too large for the API token. */
  takesLists = true;
  /** The events in all responses. */
  readonly sent: EventJson[] = [];
  /** How many revisions the replica is behind that answers. */
  lag = (): number => 0;
  readonly #entries = new Map<string, NonNullable<EventJson["kv"]>>();
  #waiting: (() => void)[] = [];
  #cuts = 0;

  /** The watches that Synod serves at present, with the keys as text. */
  get feeds(): readonly string[] {
    return [...this.open].flatMap(({ create_request: watch, synod_once: isOnce }) =>
      watch === undefined || isOnce === true
        ? []
        : [
            this.#rangesOf(watch)
              .map((one) => `${textOf(one.key)}..${textOf(one.range_end)}`)
              .join(" "),
          ],
    );
  }

  /** One revision. Without changes, it stands for a write that etcd's clients cannot see. */
  write(...changes: readonly Change[]): number {
    this.revision += 1;
    for (const [name, value] of changes) {
      const previous = this.#entries.get(name);
      const kv = { key: b64(name), mod_revision: String(this.revision), ...(value ? { value: b64(value) } : {}) };
      if (value === null) this.#entries.delete(name);
      else this.#entries.set(name, kv);
      this.events.push({ ...(value === null ? { type: "DELETE" } : {}), kv, ...(previous && { prev_kv: previous }) });
    }
    this.wake();
    return this.revision;
  }

  /** Ends all open responses without an error. */
  cut(): void {
    this.#cuts += 1;
    this.wake();
  }

  /** Lets open responses notice a changed field. */
  wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }

  stream<T>(_name: string, first: object, options: StreamOptions) {
    return { responses: this.#deliver(first, options) as AsyncIterable<T>, send: (): void => undefined };
  }

  async *#deliver(request: Request, { token, signal, timeoutMs = 0 }: StreamOptions): AsyncGenerator<Response, void> {
    const cuts = this.#cuts;
    let heardAt = Date.now();
    const check = async (): Promise<void> => {
      while (this.isSilent && !signal.aborted) {
        if (Date.now() >= heardAt + timeoutMs) throw failing.timedOut();
        await this.#changed(heardAt + timeoutMs - Date.now());
      }
      if (signal.aborted) throw failing.cancelled();
      heardAt = Date.now();
      if (this.failure !== null) throw this.failure;
      if (token !== undefined && !this.tokens.has(token)) throw new RpcError(16, "etcdserver: invalid auth token");
    };
    this.requests.push(request);
    this.open.add(request);
    signal.addEventListener("abort", () => this.wake());
    try {
      await sleep(this.latencyMs(request));
      await check();
      for await (const response of this.#responses(request, token, () => signal.aborted || cuts !== this.#cuts)) {
        await sleep(this.latencyMs(request));
        await check();
        if (cuts !== this.#cuts) return;
        this.sent.push(...(response.events ?? []));
        yield response;
      }
    } finally {
      this.open.delete(request);
    }
  }

  async *#responses(
    request: Request,
    token: string | undefined,
    isOver: () => boolean,
  ): AsyncGenerator<Response, void, void> {
    const watch = request.create_request;
    const isOnce = request.synod_once === true;
    const header = (revision: number) => ({ cluster_id: this.clusterId, revision: String(revision) });
    if (token !== undefined && this.tokens.get(token)?.length === 0) throw new RpcError(7, denied);
    if (watch === undefined) {
      yield { header: header(this.revision), watch_id: "-1" };
      while (!isOnce && !isOver()) await this.#changed(60_000);
      return;
    }
    const ranges = this.#rangesOf(watch);
    const mayRead = (): boolean => ranges.every((one) => this.#mayRead(token, one));
    const isWatched = ({ kv }: EventJson): boolean => ranges.some((one) => isInRange(one, textOf(kv?.key)));
    const resumes = watch.synod_resume === true;
    const isList = ranges.length > 1;
    if (isList && !this.takesLists) throw new RpcError(3, "etcdserver: request is too large");
    if (!mayRead()) throw new RpcError(7, denied);
    if (!isOnce || isList) yield { header: header(this.revision), created: true, synod_ranges: isList };
    const start = Number(watch.start_revision);
    // The position: a revision, and how many of its events were sent.
    let [next, sent] = [start, 0];
    for (let progressAt = Date.now() + 8_500; !isOver();) {
      const reason = mayRead() ? this.cancelReason : denied;
      if (reason !== null) return yield { header: header(next - 1), canceled: true, cancel_reason: reason };
      const isLost = (event: EventJson): boolean => revisionOf(event) >= next && revisionOf(event) < this.compacted;
      if (resumes && !this.events.filter(isLost).some(isWatched)) next = Math.max(next, this.compacted);
      if (next < this.compacted) return yield { canceled: true, compact_revision: String(this.compacted) };
      const at = this.revision - (isOnce ? this.lag() : 0);
      const due = this.events.filter((event) => revisionOf(event) >= next && revisionOf(event) <= at).filter(isWatched);
      const [taken, rest] = [due.slice(0, sent + this.eventsPerMessage), due[sent + this.eventsPerMessage]];
      const events = taken.slice(sent).map((event) => asRequested(watch, event));
      if (at >= next) {
        next = rest === undefined ? at + 1 : revisionOf(rest);
        sent = taken.filter((event) => revisionOf(event) === next).length;
      }
      if (events.length === 0 && !isOnce && Date.now() < progressAt && this.failure === null) {
        await this.#changed(progressAt - Date.now());
        continue;
      }
      const fragment = sent > 0 && events.length > 0;
      yield { header: header(fragment ? next : Math.min(at, next - 1)), fragment, events };
      if (isOnce && (next > start || events.length === 0)) return;
      progressAt = Date.now() + 8_500;
    }
  }

  #rangesOf(watch: NonNullable<Request["create_request"]>): readonly CreateRequest[] {
    return [watch, ...(watch.synod_ranges ?? [])];
  }

  #mayRead(token: string | undefined, { key, range_end: rangeEnd }: CreateRequest): boolean {
    const [first, end] = [textOf(key), textOf(rangeEnd)];
    const isInside = (prefix: string): boolean =>
      first.startsWith(prefix) && end !== "\0" && end <= endOfPrefix(prefix);
    // An unknown token gets another error.
    return token === undefined || (this.tokens.get(token)?.some(isInside) ?? true);
  }

  #changed(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms);
      this.#waiting.push(() => (clearTimeout(timer), resolve()));
    });
  }
}

const endOfPrefix = (prefix: string): string =>
  prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);

export const key = (name: string): CreateRequest => ({ key: b64(name) });
export const prefix = (name: string): CreateRequest => ({ key: b64(name), range_end: b64(endOfPrefix(name)) });
