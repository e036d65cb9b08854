/** The programs of this folder run on Node 20, or on a runtime that speaks HTTP/2. Their argument names a module that exports a client of the installed package. */
import type { Synod } from "../../../src/client/index.ts";

export const { synod } = (await import(process.argv[2] ?? "")) as { readonly synod: Synod };
