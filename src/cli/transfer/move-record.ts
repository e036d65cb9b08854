/**
 * The record in the source namespace that stores the state of one `synod move`. Each change of it is conditional on the
 * state that this process last saw.
 */
import type { MoveJson, MoveListJson, MovedKeysDeletedJson } from "../../client/json-types.ts";
import { percent } from "../../client/keys/encoding.ts";
import { pagesOf, queryOf, read } from "../../client/transport/reads.ts";
import { jsonBody } from "../../client/transport/request.ts";
import type { Transport } from "../../client/transport/transport.ts";

export const listMoves = async (transport: Transport): Promise<readonly MoveJson[]> =>
  (await read<MoveListJson>(transport, "/moves", {})).moves;

export class MoveRecord {
  readonly #transport: Transport;
  readonly #prefix: string;
  #known: MoveJson | null = null;

  constructor(transport: Transport, prefix: string) {
    this.#transport = transport;
    this.#prefix = prefix;
  }

  async read(): Promise<MoveJson | null> {
    const moves = await listMoves(this.#transport);
    this.#known = moves.find((one) => one.prefix === this.#prefix && one.prefixEncoding === undefined) ?? null;
    return this.#known;
  }

  /** @returns the revision of the change. @throws {SynodError} `precondition-failed` if another process was faster. */
  async write(to: string, state: MoveJson["state"]): Promise<number> {
    const request = { method: "PUT", path: this.#path("/moves"), repeatable: "once" } as const;
    const { json } = await this.#transport.send({ ...request, ...jsonBody({ to, state }, this.#condition()) });
    this.#known = json as MoveJson;
    return this.#known.revision;
  }

  async remove(): Promise<void> {
    const headers = this.#condition();
    await this.#transport.send({ method: "DELETE", path: this.#path("/moves"), headers, repeatable: "once" });
    this.#known = null;
  }

  /** Deletes the moved keys from the source, page by page. Yields the number of keys deleted with each page. */
  async *deleteKeys(): AsyncGenerator<number, void> {
    const pages = pagesOf(async (cursor) => {
      const path = this.#path("/moves/keys", cursor ?? undefined);
      const { json } = await this.#transport.send({ method: "DELETE", path, repeatable: "same-effect" });
      return json as MovedKeysDeletedJson;
    });
    for await (const { deleted } of pages) yield deleted;
  }

  #path(route: string, cursor?: string): string {
    return route + queryOf(this.#transport, {}, { prefix: percent(this.#prefix, "the prefix"), cursor });
  }

  #condition(): Readonly<Record<string, string>> {
    return this.#known === null ? { "if-none-match": "*" } : { "if-match": `"${this.#known.revision}"` };
  }
}
