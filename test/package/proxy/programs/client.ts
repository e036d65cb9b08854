/** The argument of each program in this folder names a module that exports a client of the installed package. */
import type { Synod } from "../../../../src/client/index.ts";

export const { synod } = (await import(process.argv[2] ?? "")) as { readonly synod: Synod };
