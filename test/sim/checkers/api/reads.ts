/**
 * R1, V3 for whole requests: returned and deleted keys match the log at the reported revision, which must be current.
 * If the response has no revision, any current one may match. A concurrent compaction must not fail a current read.
 */
import { bytesOfBase64, textOf } from "../../../../src/support/bytes.ts";
import { json, listOf, numberOf } from "../../actors/api/answers.ts";
import type { ApiRead } from "../../actors/api/driver.ts";
import { presentOf, userKeysAt } from "./log.ts";
import type { CheckerOf } from "../checker.ts";
import { violated } from "../../violated.ts";
import { replayOf } from "../replay.ts";

/** The keys and values of a response, and its revision. */
interface Shown {
  readonly revision: number | null;
  readonly keys: readonly string[];
  /** The response has a limit or a start key. */
  readonly isPart: boolean;
}

export const apiReads: CheckerOf = ({ cluster, chosen, api }) => ({
  end() {
    const replay = replayOf(chosen);
    for (const looked of api.looked) {
      const { call, prefix } = looked;
      const what = `${call.client}'s ${call.sent.method} ${call.sent.path}`;
      const isLaterPage = call.sent.path.includes("cursor=");
      if (!isLaterPage && JSON.stringify(call.body).includes("compacted"))
        violated("V3", `${what} asks for no revision, and received: ${JSON.stringify(call.body)}`);
      const shown = entryEncoderFor(looked);
      if (shown === null) continue;
      const present = presentOf(chosen, call);
      const { revision, keys: told, isPart } = shown;
      cluster.world.count(isPart ? "api-page-checked" : `api-read-checked-${looked.language}`);
      if (revision !== null && !isLaterPage && !present.includes(revision))
        violated("R1", `${what} received revision ${revision}, and not of ${present[0]} to ${present.at(-1)}`);
      const isTrueAt = (at: number): boolean => {
        const there = (userKeysAt(replay, at, prefix) ?? []).map(({ key, value }) => `${key}=${value}`);
        const from = isPart ? Math.max(0, there.indexOf(told[0] ?? "")) : 0;
        return told.join() === there.slice(from, isPart ? from + told.length : there.length).join();
      };
      if (!(revision === null ? present : [revision]).some(isTrueAt))
        violated("R1", `${what} was shown ${told.join()}, which is not what ${revision ?? "any revision then"} holds`);
    }
  },
});

const pairs = (entries: unknown, name: string, value: string, decode: (text: unknown) => string): readonly string[] =>
  listOf(entries).map((one) => `${decode(json(one)[name])}=${decode(json(one)[value])}`);
const plain = (text: unknown): string => textOf(bytesOfBase64(String(text)) ?? new Uint8Array(0)) ?? "";

/** Null: nothing was shown. */
function entryEncoderFor({ call, language, prefix }: ApiRead): Shown | null {
  const { status, body, headers, sent } = call;
  const isAbsent = status === 404;
  if (status !== 200 && !isAbsent) return null;
  const { header, kvs, responses, results, keys, revision } = json(body);
  switch (language) {
    case "etcd": {
      const range = listOf(responses).map((one) => json(json(one)["response_range"])["kvs"]);
      const found = responses === undefined ? kvs : range.at(-1);
      return { revision: numberOf(json(header)["revision"]), keys: pairs(found, "key", "value", plain), isPart: false };
    }
    case "consul": {
      const found = listOf(body).map((one) => `${String(json(one)["Key"])}=${plain(json(one)["Value"])}`);
      return { revision: null, keys: found, isPart: false };
    }
    case "synod": {
      const at = numberOf(revision) ?? numberOf(headers.get("synod-revision"));
      if (isAbsent || sent.method === "DELETE") return { revision: at, keys: [], isPart: false };
      if (sent.path.startsWith("/kv/")) return { revision: at, keys: [`${prefix}=${String(body)}`], isPart: false };
      const got = results === undefined ? keys : json(json(listOf(results).at(-1))["get"])["keys"];
      return { revision: at, keys: pairs(got, "key", "value", String), isPart: results === undefined };
    }
  }
}
