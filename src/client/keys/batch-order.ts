/**
 * Refuses a batch whose result would depend on the order of its operations (SPEC G61). Synod promises no order, and a
 * `get` usually does not see a `put` of the same batch. A program that is used to the pipelines of Redis expects both.
 */
import { byteString } from "../../support/bytes.ts";
import { invalid } from "../error.ts";
import { operationText } from "./call-texts.ts";
import { decodeValue } from "./encoding.ts";
import type { Operation } from "./operation.ts";

interface Fields {
  readonly key: string;
  readonly keyEncoding?: "base64";
  readonly if?: string | object;
}

const fieldsOf = ({ body }: Operation<unknown>): Fields => Object.values(body)[0] as Fields;

/** The same for a key as text and as bytes. */
const nameOf = ({ key, keyEncoding }: Fields): string => byteString(decodeValue(key, keyEncoding));

/** Equal for operations on one key whose order does not matter. */
function effectOf(operation: Operation<unknown>): string {
  const [verb] = Object.keys(operation.body);
  if (verb === "add") return verb;

  const { key: _key, keyEncoding: _encoding, ...rest } = fieldsOf(operation);
  // Only one of the writes with such a condition succeeds, and the results say which.
  const competes = rest.if !== undefined && rest.if !== "present";
  return JSON.stringify([verb, competes ? rest.if : rest]);
}

/** @throws {SynodError} `invalid-argument` */
export function refuseDependent(operations: readonly Operation<unknown>[]): void {
  const firstByKey = new Map<string, Operation<unknown>>();
  for (const operation of operations) {
    const name = nameOf(fieldsOf(operation));
    const first = firstByKey.get(name);
    if (first === undefined) firstByKey.set(name, operation);
    else if (effectOf(first) !== effectOf(operation)) {
      throw invalid(
        `batch: ${operationText(first)} and ${operationText(operation)} have the same key, but a batch has no order. ` +
          "Keep one of them, or await one call after the other",
      );
    }
  }
}
