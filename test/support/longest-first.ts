/** Starts the longest test files first. If one of them began last, the other cores would have nothing to do meanwhile. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** The longest, the long ones, and the rest. */
const ranks = [
  /\/(console|modes|released-data|sim|testing)\.test\.ts$/,
  /\/(survival|chaos|bench|client|manual|package|regions|streams|etcd-grpc|hung-region|closed-sockets|greedy-clients|ntp|interop\/services|objects|locks)\.test\.ts$/,
  /./,
];

const rankOf = ({ moduleId }: TestSpecification): number => ranks.findIndex((pattern) => pattern.test(moduleId));

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}
