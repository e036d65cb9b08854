/** Draws the parts of random requests: names, guesses, and ids that earlier responses have shown. */
import { revision } from "../../../../src/support/brand.ts";
import { byteString } from "../../../../src/support/bytes.ts";
import { encodeCursor } from "../../../../workers/http/routing/cursors.ts";
import { RandomStream } from "../../../support/random-stream.ts";
import { secrets } from "./contents.ts";
import { allNames, type Grants, type Subject } from "./grants.ts";
import type { Sent } from "./site.ts";
import type { Action } from "../../../../src/tokens/rules.ts";

/** Makes a random request for each route, by the route's name. */
export type Generators = Readonly<Record<string, (draw: Draws) => Sent>>;

export type QueryValues = Readonly<Record<string, string | number | boolean>>;

const patterns = {
  /** Of a job or a run. */
  id: /"id":"([a-z][^":]*:\d+-\d+)"/g,
  run: /^\{"id":"([^"]+)","state":"running"\}/g,
  attempt: /"id":"([^"]+","attempt":\d+,"token":\d+)/g,
  entry: /"name":"([^"]+","token":\d+)/g,
  lease: /"(?:id|ID)":"(\d{19})"/g,
  session: /^\{"ID":"([0-9a-f-]{36})"\}/g,
  cursor: /"cursor":"([^"]+)"/g,
  /** The service and the id of an instance that was written. */
  instance: /^\{"service":"([^"]+","instance":"[^"]+)"/g,
  hostCheck: /"instance":("[^"]+","version":"\w+","id":"[^"]+")/g,
} as const;

export class Draws extends RandomStream {
  readonly #grants: Grants;
  readonly #seen = new Map<string, string[]>();
  /** The revision of the store before the request. */
  revision = 1;

  constructor(seed: number, grants: Grants) {
    super(seed);
    this.#grants = grants;
  }

  /** Remembers the ids in a response. */
  learn(text: string): void {
    for (const [kind, pattern] of Object.entries(patterns)) {
      const found = [...text.matchAll(pattern)].map(([, id = ""]) => id);
      this.#seen.set(kind, [...new Set([...(this.#seen.get(kind) ?? []), ...found])]);
    }
  }

  /** Prefers the newest, which are the token's own, and those that begin with a name that a rule on `on` covers. */
  seen(kind: keyof typeof patterns, otherwise: string, on?: Subject): string {
    const known = this.#seen.get(kind) ?? [];
    const covered = known.filter((id) => on !== undefined && this.#grants.covers(on, id.replace(/[:"].*/, "")));
    const all = covered.length > 0 && this.chance(0.7) ? covered : known;
    return all.length === 0 || this.chance(0.1) ? otherwise : this.pick(this.chance(0.5) ? all.slice(-2) : all);
  }

  /** Mostly a name that a rule covers, because a refusal shows little. */
  name(on: Subject): string {
    const all = on === "keys" ? [...allNames, "a/7", "b/7", "c"] : [...allNames, "c"];
    const covered = all.filter((name) => this.#grants.covers(on, name));
    return this.pick(covered.length > 0 && this.chance(0.75) ? covered : all);
  }

  /** Mostly a name on which the token may do this. */
  permittedName(action: Action): string {
    const permitted = allNames.filter((name) => this.#grants.may(name, action));
    return this.pick(permitted.length > 0 && this.chance(0.8) ? permitted : allNames);
  }

  prefix(): string {
    return this.pick(["", "a", "a-", "a/", "b", "b-", "b-1"]);
  }

  /** It may be the stored value in one namespace. */
  guess(): string {
    return this.pick([...secrets, "green"]);
  }

  /** Revisions are visible, so a token can know that of each key. */
  pastRevision(): number {
    return this.chance(0.5) ? this.whole(1, 12) : this.whole(Math.max(1, this.revision - 5), this.revision);
  }

  lease(): string {
    return this.seen("lease", this.pick(["7", "8"]));
  }

  session(): string {
    return this.seen("session", "00000000-0000-4000-8000-000000000000");
  }

  /** Each of the fields, or not. */
  fields<Value>(all: Readonly<Record<string, Value>>, probability = 0.3): Record<string, Value> {
    return Object.fromEntries(this.some(Object.entries(all), probability));
  }

  /** A query with each of the `optional` parameters or not, and with all of the `required` ones. */
  query(optional: QueryValues, required: QueryValues = {}): string {
    const chosen = Object.entries({ ...this.fields(optional), ...required });
    const pairs = chosen.map(([name, value]): [string, string] => [name, String(value)]);
    return pairs.length === 0 ? "" : `?${new URLSearchParams(pairs).toString()}`;
  }

  /** The query of a read that takes a level of consistency. */
  read(optional: QueryValues = {}, required: QueryValues = {}): string {
    const level = this.pick<QueryValues>([
      {},
      { consistency: "session", "at-least": this.pastRevision() },
      { consistency: "local", ...this.fields({ "max-age": 1000 }, 0.8) },
    ]);
    return this.query(optional, { ...level, ...required });
  }

  /** The parameters of a list with pages. @param after a position in the list, as its cursors encode it. */
  page(after: string = this.pick(allNames)): QueryValues {
    return { limit: this.whole(1, 2), cursor: this.cursor(after) };
  }

  /** A page of the names with a prefix. @param space the key space with which the list's positions begin. */
  prefixPage(space = ""): QueryValues & { readonly prefix: string } {
    const prefix = this.prefix();
    return { ...this.page(space + prefix + this.pick(["0", "1"])), prefix };
  }

  /** Cursors are not signed, so a token can also make one that points at a hidden name. */
  cursor(after: string): string {
    const forged = encodeCursor({ revision: revision(this.revision), after: byteString(Buffer.from(after)) });
    return this.chance(0.7) ? forged : this.seen("cursor", forged);
  }

  several<Item>(make: () => Item, most = 3): Item[] {
    return Array.from({ length: this.whole(1, most) }, make);
  }
}
