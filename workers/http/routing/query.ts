/** Parses query strings of Synod's own API strictly: each parameter must be declared, valid, and not repeated. Pure. */
import { assert } from "../../../src/support/assert.ts";
import { textOf } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { suggestion } from "../../../src/support/text/did-you-mean.ts";
import { invalidQuery, type Parameter } from "./parameters.ts";
import { partsOf, percentDecoded } from "./paths.ts";

type Known = readonly Parameter<unknown>[];

/** Caches the last parsed query, because most requests repeat the previous one. A `Query` is never modified. */
let last: { readonly text: string; readonly query: Query } | null = null;

export class Query {
  readonly #known: Known;
  readonly #values = new Map<Parameter<unknown>, readonly unknown[]>();

  private constructor(text: string, known: Known) {
    this.#known = known;
    const maxCharacters = Math.max(limits.gateway.queryCharacters, ...known.map((one) => one.queryCharacters ?? 0));
    if (text.length > maxCharacters) throw invalidQuery(`a query may have at most ${maxCharacters} characters`);

    for (const pair of text.split("&").filter((one) => one !== "")) {
      const end = pair.includes("=") ? pair.indexOf("=") : pair.length;
      const nameBytes = percentDecoded(pair.slice(0, end), " ");
      const name = nameBytes === null ? null : textOf(nameBytes);
      const value = percentDecoded(pair.slice(end + 1), " ");
      if (name === null || value === null)
        throw invalidQuery("the query has an invalid percent-escape, or a character that must be escaped");
      const parameter = known.find((one) => one.name === name);
      if (parameter === undefined) throw unknownParameter(name, known);
      const before = this.#values.get(parameter) ?? [];
      if (before.length > 0 && parameter.repeatable !== true) throw invalidQuery(`${name} appears twice`);
      this.#values.set(parameter, [...before, parameter.read(value)]);
    }
  }

  /**
   * @param known the parameters that the route declares.
   * @throws {Problem} for unknown, repeated or invalid parameters.
   */
  static of(url: string, known: Known): Query {
    const { query: text } = partsOf(url);
    if (last === null || text !== last.text || known !== last.query.#known)
      last = { text, query: new Query(text, known) };
    return last.query;
  }

  get<T>(parameter: Parameter<T>): T | null {
    return this.all(parameter)[0] ?? null;
  }

  all<T>(parameter: Parameter<T>): readonly T[] {
    assert(this.#known.includes(parameter), "a route reads only the parameters that it declares");
    return (this.#values.get(parameter) ?? []) as readonly T[];
  }

  has(parameter: Parameter<unknown>): boolean {
    return this.#values.has(parameter);
  }
}

function unknownParameter(name: string, known: Known) {
  const names = known.map((one) => one.name);
  const taken = names.length === 0 ? "this route takes none" : `this route takes ${names.join(", ")}`;
  return invalidQuery(`unknown parameter ${JSON.stringify(name)}${suggestion(name, names) || `; ${taken}`}`);
}
