/**
 * Remembers for `/status` the objects whose database SQLite has found damaged (SPEC D7). The protocol treats the failed
 * call like a lost message, so nothing else would show the cause. The object cannot store the fact, because SQLite
 * commits nothing after that error. So the notes are kept in the isolate that has seen the error, and end with it.
 */
import type { Ages } from "./exhausted-limits.ts";
import { objectName, type ObjectAddress, type ObjectKind, type Port } from "./port.ts";

/** SQLite's errors for a damaged page, and for a damaged header. */
const damage = /SQLITE_CORRUPT|SQLITE_NOTADB/;

/** A failing disk can damage the files of all namespaces. The oldest note gives way. */
const mostNotes = 1_024;

/** By `fileName`, in the order of the last failures. */
const notes = new Map<string, { readonly namespace: string; readonly at: number }>();

export const fileName = (kind: ObjectKind, address: ObjectAddress): string => `${kind} ${objectName(address)}`;

/** Null for a clock, which has no database. */
function kindBehind(port: Port): ObjectKind | null {
  if (port === "clock") return null;
  return (["acceptor", "checker"] as const).find((kind) => port.startsWith(kind)) ?? "replica";
}

/** Called with the error of each failed call or event. Ignores errors that have other causes. */
export function noteDamage(port: Port, address: ObjectAddress, error: unknown, now: number): void {
  const kind = kindBehind(port);
  if (kind === null || !damage.test(String(error))) return;

  const name = fileName(kind, address);
  notes.delete(name);
  notes.set(name, { namespace: address.namespace, at: now });
  const [oldest = name] = notes.keys();
  if (notes.size > mostNotes) notes.delete(oldest);
}

/** The time since the last failure of each damaged file of a namespace, by `fileName`. */
export function damagedFilesOf(namespace: string, now: number): Ages {
  const own = [...notes].filter(([, note]) => note.namespace === namespace);
  // After the clock was set back, a failure lies in the future.
  return Object.fromEntries(own.map(([name, { at }]) => [name, Math.abs(now - at)]));
}
