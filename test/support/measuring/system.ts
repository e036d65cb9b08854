/** A measured system: its addresses, API and processes. */
import { treesOf } from "./usage.ts";

/** The API that clients must use. */
export type Api = "synod" | "etcd";

export interface System {
  readonly name: string;
  readonly language: Api;
  /** Clients are spread over these. */
  readonly gateways: readonly string[];
  /** The processes with their roles. Each includes its descendants. */
  readonly roots: readonly { readonly role: string; readonly pid: number }[];
}

/** The processor time so far and the memory of all processes of a system. */
export function used({ roots }: Pick<System, "roots">): { readonly cpuMs: number; readonly residentMiB: number } {
  const trees = treesOf(roots.map(({ pid }) => pid));
  return {
    cpuMs: trees.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
    residentMiB: trees.reduce((sum, { residentKiB }) => sum + residentKiB, 0) / 1024,
  };
}
