/**
 * Says when the order of two operations matters.
 *
 * A batch whose result would depend on that order is refused (SPEC G61). Synod promises no order, and a `get` usually does
 * not see a `put` of the same batch. A program that is used to the pipelines of Redis expects both.
 *
 * `../transport/write-order.ts` compares the writes of different calls in the same way (G67).
 */
import { byteString } from "../../support/bytes.ts";
import { invalid } from "../error.ts";
import type { KeyWrite } from "../transport/write-order.ts";
import { operationText } from "./call-texts.ts";
import { decodeValue } from "./encoding.ts";
import type { Operation } from "./operation.ts";

interface Fields {
  readonly key?: string;
  readonly prefix?: string;
  readonly from?: string;
  readonly to?: string;
  readonly keyEncoding?: "base64";
  readonly if?: string | object;
}

/** @param body has one property, which is named after the operation. */
const fieldsOf = (body: object): Fields => Object(Object.values(body)[0]) as Fields;

/** The same for a key as text and as bytes. */
const nameOf = (text: string | undefined, { keyEncoding }: Fields): string =>
  byteString(decodeValue(text ?? "", keyEncoding));

/** Equal for operations on one key whose order does not matter. */
function effectOf(body: object): string {
  const [verb] = Object.keys(body);
  if (verb === "add") return verb;

  const { key: _key, keyEncoding: _encoding, ...rest } = fieldsOf(body);
  // Only one of the writes with such a condition succeeds, and the results say which.
  const competes = rest.if !== undefined && rest.if !== "present";
  return JSON.stringify([verb, competes ? rest.if : rest]);
}

/** Sorts after each byte. */
const afterBytes = "\u0100";

/** What the operation of a batch or a transaction writes. Nothing if it is malformed, because Synod then refuses it. */
export function writesOf(operation: unknown): readonly KeyWrite[] {
  const body = Object(operation) as { readonly txn?: unknown };
  if ("get" in body) return [];
  if (body.txn !== undefined) {
    const branches = Object(body.txn) as { readonly then?: unknown; readonly else?: unknown };
    return [branches.then ?? [], branches.else ?? []].flat().flatMap(writesOf);
  }

  const fields = fieldsOf(body);
  const { key, prefix, from, to } = fields;
  try {
    const first = nameOf(key ?? prefix ?? from, fields);
    const effect = effectOf(body);
    if (key !== undefined) return [{ key: first, end: null, effect }];
    if (prefix !== undefined) return [{ key: first, end: first + afterBytes, effect }];
    if ((from ?? to) === undefined) return [];
    return [{ key: first, end: to === undefined ? afterBytes : nameOf(to, fields), effect }];
  } catch {
    return [];
  }
}

/** @throws {SynodError} `invalid-argument` */
export function refuseDependent(operations: readonly Operation<unknown>[]): void {
  const firstByKey = new Map<string, Operation<unknown>>();
  for (const operation of operations) {
    const fields = fieldsOf(operation.body);
    const name = nameOf(fields.key, fields);
    const first = firstByKey.get(name);
    if (first === undefined) firstByKey.set(name, operation);
    else if (effectOf(first.body) !== effectOf(operation.body)) {
      throw invalid(
        `batch: ${operationText(first)} and ${operationText(operation)} have the same key, but a batch has no order. ` +
          "Keep one of them, or await one call after the other",
      );
    }
  }
}
