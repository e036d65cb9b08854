/** A script for a server that gets shared requests. */
import { sharingLimits } from "../../../src/support/limits/sharing.ts";
import { written, type Received, type Script } from "./scripted-server.ts";

export const openCalls = sharingLimits.windowSize / sharingLimits.callRoom;

export interface Body {
  readonly operations?: readonly Readonly<Record<string, { readonly key: string }>>[];
  readonly jobs?: readonly { readonly data: unknown }[];
  readonly data?: unknown;
}

/** The keys, or the data of the jobs, in a request. */
export function namesIn({ body }: Received): readonly unknown[] {
  const { operations, jobs, data = "-" } = body as Body;
  return operations?.map((one) => Object.values(one)[0]?.key) ?? jobs?.map((job) => job.data) ?? [data];
}

/** Every call succeeds. A key's value is the key, and a job's id ends with its data. */
export const serve: Script = (request) => {
  const { operations, jobs, data } = request.body as Body;
  if (request.line === "POST /txn") return { revision: 2, results: [] };
  if (operations === undefined && jobs === undefined)
    return Response.json({ id: `q:${String(data)}` }, { status: 201 });
  const resultOf = (name: unknown): object =>
    jobs === undefined
      ? { ...written, key: name, value: name, modRevision: 2, deleted: true }
      : { status: 201, id: `q:${String(name)}` };
  return { results: namesIn(request).map(resultOf) };
};
