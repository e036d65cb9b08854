/** Reads API tokens and the list of namespaces. */
import { segment, type Transport } from "../../client/transport/transport.ts";
import { readPages, type Paged } from "../../client/transport/reads.ts";

export const tokenPath = (idOrName: string): string => `/tokens/${segment(idOrName, "a token")}`;

export const read = async (transport: Transport, path: string): Promise<unknown> =>
  (await transport.send({ method: "GET", path, repeatable: "reads" })).json;

export async function* pages<Item>(
  transport: Transport,
  list: "tokens" | "namespaces",
  signal?: AbortSignal,
): AsyncGenerator<Item> {
  type Page = Paged & Record<typeof list, Item[]>;
  for await (const page of readPages<Page>(transport, `/${list}`, { signal })) yield* page[list];
}
