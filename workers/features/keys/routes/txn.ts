/** `POST /txn`: a transaction compares and changes several keys atomically. */
import { limits } from "../../../../src/support/limits.ts";
import { onlyReads, readsThePast, type Transaction } from "../../../../src/store/shared/transaction.ts";
import { jsonBody, type ParsedJson } from "../../../http/bodies/bodies.ts";
import { fields, named, revisionField } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { idempotencyKey } from "../../../http/identity.ts";
import { invalidQuery } from "../../../http/routing/parameters.ts";
import { needs, withOwnLease } from "../../../http/routing/permissions.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { refusedOfReads, refuseHeaders } from "../../../http/routing/request-headers.ts";
import { oncePerBody, route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { read } from "../../../replica-client/reads.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import { addCodes } from "../adds.ts";
import { branchFields, responsesToJson, transactionBody, transactionIn } from "../transactions.ts";
import {
  moveCodes,
  readResponseHeaders,
  readCodes,
  writeCodes,
  writeHeaders,
} from "../../../replica-client/route-parts.ts";
import { write } from "../../../replica-client/writes.ts";
import { needsOfWrite } from "../../../replica-client/stages/authorize.ts";

const transactionOf = oncePerBody(({ value }: ParsedJson<Parameters<typeof transactionIn>[0]>) => transactionIn(value));

const transactionRoute = route(
  {
    id: "transact",
    method: "POST",
    path: "/txn",
    about: "compare and change several keys atomically",
    permission: withOwnLease(needs("body", "keys:read", "keys:write")),
    parameters: consistencyParameters,
    headers: writeHeaders,
    body: jsonBody(transactionBody, limits.requests.keysBodyBytes),
    responses: {
      200: {
        about: "Whether the comparisons held, and the results of the operations that Synod executed",
        json: named("TxnResponse", fields({ ...branchFields, revision: revisionField })),
        headers: readResponseHeaders,
      },
    },
    problems: [
      ...addCodes,
      ...moveCodes,
      ...readCodes,
      ...writeCodes,
      "duplicate-key",
      "expiry-passed",
      "invalid-key",
      "key-not-found",
      "lease-not-found",
      "result-forgotten",
      "result-too-large",
      "too-many-keys",
    ],
    example: {
      after: ["putKey"],
      url: "/txn",
      // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
      body: { if: [{ key: "greeting", value: { equal: "hello" } }], then: [{ put: { key: "greeting", value: "hi" } }] },
      status: 200,
      response: { succeeded: true, revision: 3, results: [{ put: {} }] },
    },
  },
  (call) => needsOfWrite(call.context, { type: "txn", transaction: transactionOf(call) }),
);

export const transactionRoutes: readonly Served[] = [served(transactionRoute, transact)];

type TxnCall = Call<typeof transactionRoute>;

async function transact(call: TxnCall): Responds<typeof transactionRoute> {
  const transaction = transactionOf(call);
  return onlyReads(transaction) ? lookUp(call, transaction) : executeWrites(call, transaction);
}

/** A transaction that only reads is a read: it needs no slot of the log and supports all consistency levels. */
async function lookUp(
  { request, query, context }: TxnCall,
  transaction: Transaction,
): Responds<typeof transactionRoute> {
  refuseHeaders(request.headers, refusedOfReads);
  idempotencyKey(request.headers);
  const requested = { type: "transaction", transaction } as const;
  const { result, revision, headers } = await read(context, consistencyIn(query), requested, "transaction");
  const results = responsesToJson(transaction, result.succeeded, result.responses);
  return jsonResponse({ succeeded: result.succeeded, revision, results }, 200, headers);
}

async function executeWrites(
  { request, query, body, context }: TxnCall,
  transaction: Transaction,
): Responds<typeof transactionRoute> {
  const given = consistencyParameters.find((one) => query.has(one));
  if (given !== undefined) throw invalidQuery(`${given.name} applies only to transactions that only read`);
  if (readsThePast(transaction)) {
    throw new Problem("invalid-body", "a transaction that writes cannot read past revisions");
  }
  const requested = { method: "POST", path: "/txn", condition: "always", body: body.bytes };
  const operation = { type: "txn", transaction } as const;
  const { outcome, headers } = await write(context, request.headers, requested, operation, "txn");
  const { succeeded, revision, responses } = outcome;
  if (responses === null) {
    throw new Problem(
      "result-forgotten",
      "the transaction was applied, but its answer was too large to store. Read the keys again",
      {
        outcome: "applied",
        headers,
        extra: { revision, succeeded },
      },
    );
  }
  const results = responsesToJson(transaction, succeeded, responses);
  return jsonResponse({ succeeded, revision, results }, 200, headers);
}
