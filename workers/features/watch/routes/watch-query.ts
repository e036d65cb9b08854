/** Reads the query string of a watch: the keys, the first revision and the kinds of events. Pure. */
import type { ByteString } from "../../../../src/support/brand.ts";
import { startOf, type EventPosition } from "../../../../src/store/engine/history/events.ts";
import { userKey, userRange } from "../../../../src/store/shared/key-space.ts";
import { prefixRange, type KeyRange } from "../../../../src/store/shared/transaction.ts";
import { decodePosition } from "../../../../src/wire/watch-codec.ts";
import { checkKeySize } from "../../../http/routing/names.ts";
import {
  bytesParameter,
  flagParameter,
  invalidQuery,
  parsedParameter,
  textParameter,
  wholeParameter,
  type Parameter,
} from "../../../http/routing/parameters.ts";
import { Problem } from "../../../http/responses/problems.ts";
import type { Query } from "../../../http/routing/query.ts";
import type { WatchFilter } from "../../../replica-client/watching/event-page.ts";

const positionCharacters = 40;

const keyParameter = bytesParameter("key", "Watches only this key");
const prefixParameter = bytesParameter("prefix", "Watches the keys that begin with this prefix");
const fromParameter = bytesParameter("from", "Watches a range of keys, which begins with this key");
const toParameter = bytesParameter("to", "The end of the range that begins at `from`. This key itself is not watched");
const revisionParameter = wholeParameter(
  "revision",
  "The first revision whose changes the watch reports. By default, the watch reports only future changes",
  1,
);
const positionParameter = parsedParameter(
  textParameter(
    "place",
    "Continues an earlier watch. Send the `next` or the id of the last event that you received",
    positionCharacters,
  ),
  positionNamed,
);
const eventsParameter = parsedParameter(
  textParameter(
    "events",
    "With `put` or `delete`, the watch reports only that type of change. The default is `put,delete`, which reports both",
    positionCharacters,
  ),
  eventsNamed,
);
const previousParameter = flagParameter(
  "previous",
  "With `true`, each change has the key's previous entry in the field `previous`",
);

export const watchParameters: readonly Parameter<unknown>[] = [
  keyParameter,
  prefixParameter,
  fromParameter,
  toParameter,
  revisionParameter,
  positionParameter,
  eventsParameter,
  previousParameter,
];

export interface ParsedWatch {
  readonly followed: WatchFilter;
  /** Where the watch begins. Null: now. */
  readonly start: EventPosition | null;
}

export function parseWatch(query: Query, headers: Headers): ParsedWatch {
  const events = query.get(eventsParameter) ?? { puts: true, deletes: true };
  const followed = { range: rangeIn(query), ...events, previous: query.get(previousParameter) ?? false };
  return { followed, start: startIn(query, headers) };
}

function rangeIn(query: Query): KeyRange {
  const [key, prefix, from, to] = [keyParameter, prefixParameter, fromParameter, toParameter].map((one) =>
    keyIn(query, one),
  );
  const given = [key, prefix, from].filter((one) => one !== undefined);
  if (given.length > 1) throw invalidQuery("key, prefix and from exclude each other");
  if (to !== undefined && from === undefined) throw invalidQuery("to requires from");
  if (key === userKey(new Uint8Array(0))) throw new Problem("invalid-key", "a key must have at least one byte");
  if (key !== undefined) return { key, end: null };
  if (prefix !== undefined) return prefixRange(prefix);
  if (from === undefined) return userRange;
  const end = to ?? userRange.end;
  if (end <= from) throw invalidQuery("to must come after from: it is the first key that is not watched");
  return { key: from, end };
}

function keyIn(query: Query, parameter: Parameter<Uint8Array>): ByteString | undefined {
  const bytes = query.get(parameter);
  if (bytes === null) return undefined;
  checkKeySize(bytes, parameter.name);
  return userKey(bytes);
}

function eventsNamed(text: string): Pick<WatchFilter, "puts" | "deletes"> {
  const named = text.split(",");
  const known = named.every((one) => one === "put" || one === "delete");
  if (!known || new Set(named).size !== named.length) throw invalidQuery("events must be put, delete, or put,delete");
  return { puts: named.includes("put"), deletes: named.includes("delete") };
}

function positionNamed(text: string): EventPosition {
  const position = decodePosition(text);
  if (position !== null) return position;
  throw invalidQuery("place must be the `next` or the id of an event, unchanged");
}

/** Where the watch begins. The `Last-Event-ID` of a client that reconnects takes precedence over the parameters. */
function startIn(query: Query, headers: Headers): EventPosition | null {
  const at = query.get(revisionParameter);
  const position = query.get(positionParameter);
  if (at !== null && position !== null) throw invalidQuery("revision and place exclude each other");
  const last = headers.get("last-event-id");
  if (last === null || last === "") return position ?? (at === null ? null : startOf(at));
  const resumed = decodePosition(last);
  if (resumed !== null) return resumed;
  throw new Problem("invalid-header", "Last-Event-ID must be the id of an event of this stream, unchanged");
}
