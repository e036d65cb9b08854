/** The pauses between the attempts at one request. */
import { afterEach, expect, it, vi } from "vitest";
import { SynodError } from "../../../src/client/error.ts";
import { drawPauseMs, type FailedRequest } from "../../../src/client/transport/pauses.ts";

afterEach(() => vi.restoreAllMocks());

const refusal = (code: SynodError["code"], retryAfter: number, status = 503): SynodError =>
  new SynodError(code, "", { status, details: { retryAfter } });
const timeout = new SynodError("deadline", "");

function rangeOf(request: Partial<FailedRequest> & Pick<FailedRequest, "error">): readonly number[] {
  return [0, 1].map((draw) => {
    vi.spyOn(Math, "random").mockReturnValue(draw);
    return drawPauseMs({ kind: "other", failures: 0, ageMs: 0, leftMs: 60_000, ...request });
  });
}

it.each<[string, Parameters<typeof rangeOf>[0], readonly number[]]>([
  ["an overload", { error: refusal("overloaded", 3) }, [3_000, 6_000]],
  ["an overload, in an older call", { error: refusal("overloaded", 1), ageMs: 4_000 }, [1_000, 5_000]],
  ["a long overload", { error: refusal("overloaded", 1), ageMs: 50_000 }, [1_000, 9_000]],
  ["an overload, with little time left", { error: refusal("overloaded", 3), leftMs: 4_000 }, [3_000, 3_500]],
  ["an overload, with too little time left", { error: refusal("overloaded", 3), leftMs: 2_000 }, [3_000, 3_000]],
  ["an overload, for a renewal", { error: refusal("overloaded", 8), kind: "urgent", ageMs: 4_000 }, [1_000, 1_000]],
  ["a rate limit, for a renewal", { error: refusal("rate-limited", 8, 429), kind: "urgent" }, [8_000, 8_000]],
  ["busy acceptors", { error: refusal("no-quorum", 5), kind: "proposal", ageMs: 4_500 }, [5_000, 10_000]],
  ["an outage", { error: refusal("no-quorum", 1), kind: "proposal", ageMs: 4_500 }, [1_000, 1_000]],
  ["a second timeout", { error: timeout, ageMs: 12_000, failures: 1 }, [0, 100]],
  ["a third timeout", { error: timeout, ageMs: 18_000, failures: 2 }, [0, 200]],
  ["a third timeout of a proposal", { error: timeout, ageMs: 18_000, failures: 2, kind: "proposal" }, [0, 18_000]],
  ["a third timeout of a renewal", { error: timeout, ageMs: 18_000, failures: 2, kind: "urgent" }, [0, 200]],
])("[G52] the shortest and the longest pause after %s", (_, request, range) => {
  expect(rangeOf(request)).toEqual(range);
});
