/** Starts the longest test files first. If one of them began last, the other cores would have nothing to do meanwhile. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** The longest, the long ones, and the rest. */
const ranks = [
  /\/(console|views|conditions|every-write|modes|bank\.slow|released-data|sim|manual|visitors\/calls)(\.slow)?\.test\.ts$/,
  /\/(access|backup|survival|chaos|bench|client|leaks|mixed-versions|package|regions|streams|etcd-grpc|hung-region|closed-sockets|greedy-clients|testing|token-readers|objects|locks)(\.slow)?\.test\.ts$/,
  /./,
];

const rankOf = ({ moduleId }: TestSpecification): number => ranks.findIndex((pattern) => pattern.test(moduleId));

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}
