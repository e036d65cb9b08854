/**
 * The reads of the service registry for one response. The response's index and key ranges follow from these reads, so a
 * blocking query waits for exactly what was read (SPEC S5). Handlers must read the registry through this class.
 */
import { assert } from "../../../../src/support/assert.ts";
import { revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { allNodeChecks, allNodes, allNodeStates, allServices } from "../../../../src/services/keys.ts";
import type { LookupBasis } from "../../../../src/services/lookup.ts";
import type { Consistency, ReadRequest, ServiceQueryResult } from "../../../../src/replica/messages.ts";
import type { KeyRange } from "../../../../src/store/shared/transaction.ts";
import { read, type Read } from "../../../replica-client/reads.ts";
import type { RequestContext } from "../../../context.ts";
import { ConsulError } from "../errors.ts";
import type { ReadResult } from "../read-result.ts";
import { may } from "../../../http/permissions/permit.ts";
import { onService } from "../../../features/services/permissions.ts";
import type { ServiceName } from "../../../../src/services/model.ts";
import { largeResponsesOf } from "../../../http/responses/large-responses.ts";

type Type = ServiceQueryResult["type"];
type QueryOf<Of extends Type> = ReadRequest["query"] & { readonly type: Of };
type LookupRead = Pick<Read<Type>, "revision" | "headers"> & { readonly result: LookupBasis };

export class LookupReads {
  readonly context: RequestContext;
  readonly #consistency: Consistency;
  readonly #seen: LookupRead[] = [];
  /** The JSON size of all results after the first. The first is not measured: most answers need only one read. */
  #laterBytes = 0;
  /** True once `visible` has left something out. */
  isFiltered = false;

  constructor(context: RequestContext, consistency: Consistency) {
    this.context = context;
    this.#consistency = consistency;
  }

  /** Later reads are at least as new as the first one. @throws {ConsulError} if the results together are too large. */
  async read<Of extends Type>(query: QueryOf<Of>): Promise<Read<Of>["result"]> {
    const [first] = this.#seen;
    const how = first === undefined ? this.#consistency : ({ type: "session", atLeast: first.revision } as const);
    const largeResponses = largeResponsesOf(this.context);
    if (largeResponses.count(this.context, this.#laterBytes)) await largeResponses.awaitRoom(this.context);
    const found = await read(this.context, how, query, query.type);
    if (this.#seen.length > 0) this.#laterBytes += JSON.stringify(found.result).length;
    if (this.#laterBytes > limits.services.consulListingBytes) {
      throw new ConsulError(
        400,
        `the answer needs more than ${limits.services.consulListingBytes} bytes: ask for fewer services, or use the pages of /services`,
      );
    }
    this.#seen.push(found as LookupRead);
    return found.result;
  }

  /** True if nothing is hidden from the API token. */
  get seesAll(): boolean {
    return may(this.context, onService("services:read", null));
  }

  /** Z25: the items that the API token may read. @param serviceOf null for what belongs to a node. */
  visible<Item>(items: readonly Item[], serviceOf: (item: Item) => ServiceName | null): readonly Item[] {
    if (this.seesAll) return items;
    const kept = items.filter((item) => may(this.context, onService("services:read", serviceOf(item))));
    this.isFiltered ||= kept.length < items.length;
    return kept;
  }

  /** What the answer depends on, to wait for its next change. */
  get basis(): Required<Pick<ReadResult, "index" | "revision" | "headers" | "ranges">> {
    const [first] = this.#seen;
    assert(first !== undefined, "an answer reads something");
    const oldest = revision(Math.min(...this.#seen.map((one) => one.revision)));
    // A later read may show a change that an earlier read missed. So the index is at most the oldest revision read.
    // With a higher index, the client would never learn the rest of that change.
    const index = Math.min(oldest, Math.max(...this.#seen.map(({ result }) => result.index)));
    const ranges = joined(this.#seen.flatMap(({ result }) => result.ranges));
    return { index, revision: oldest, headers: first.headers, ranges };
  }
}

const everything: readonly KeyRange[] = [allServices, allNodes, allNodeChecks, allNodeStates];

/** Removes duplicate ranges. If too many remain, returns the ranges of the whole registry instead. */
function joined(ranges: readonly KeyRange[]): readonly KeyRange[] {
  const distinct = [...new Map(ranges.map((range) => [JSON.stringify(range), range])).values()];
  return distinct.length > limits.services.lookupRanges ? everything : distinct;
}
