/**
 * The platform's prices, and the cost of given counts. No other module contains prices.
 * Paid plan, US dollars, December 2026:
 * https://developers.cloudflare.com/durable-objects/platform/pricing/ (objects)
 * https://developers.cloudflare.com/workers/platform/pricing/ (requests to the Worker)
 * https://developers.cloudflare.com/r2/pricing/ (the bucket of backups)
 * https://developers.cloudflare.com/queues/platform/pricing/ (Queues, as quoted in github.com/api-evangelist/cloudflare-queues)
 */
import { requestsIn, rowsReadIn, rowsWrittenIn, workerRequestsIn, type Counts } from "./counts.ts";

export const prices = {
  listed: "2026-12",
  planMonth: 5,
  perMillion: {
    /** Calls and alarms of objects. Twenty WebSocket messages count as one request. */
    objectRequests: 0.15,
    workerRequests: 0.3,
    rowsWritten: 1,
    rowsRead: 0.001,
    /** Applies to the Worker. Objects are billed for the time that they are awake. */
    processorMs: 0.02,
    /** Cloudflare Queues: each write, read or deletion of up to 64 KB. */
    queueOperations: 0.4,
    /** R2: each list or upload ("Class A"). The downloads of scheduled backups stay within the included amount. */
    bucketOperations: 4.5,
  },
  /** A GB kept for a month. */
  storedGbMonth: 0.2,
  /** A million GB-s of awake objects, each billed as 128 MB. Only the platform can measure this time. */
  awakeGbSeconds: 12.5,
  /** The daily limits of the free plan. */
  freeEachDay: {
    workerRequests: 100_000,
    objectRequests: 100_000,
    rowsWritten: 100_000,
    rowsRead: 5e6,
    awakeGbSeconds: 13_000,
  },
  /** The monthly amounts that the plan includes. */
  included: {
    workerRequests: 10e6,
    objectRequests: 1e6,
    rowsWritten: 50e6,
    rowsRead: 25e9,
    storedGb: 5,
    bucketOperations: 1e6,
    awakeGbSeconds: 400_000,
  },
} as const;

/** Dollars for a million operations. Ignores the included amounts, rounding, and the time that objects are awake. */
export function dollarsPerMillion(counts: Counts, times: number): number {
  const { objectRequests, workerRequests, rowsWritten, rowsRead } = prices.perMillion;
  const total =
    requestsIn(counts) * objectRequests +
    workerRequestsIn(counts) * workerRequests +
    rowsWrittenIn(counts) * rowsWritten +
    rowsReadIn(counts) * rowsRead;
  return total / times;
}

/** Dollars for a million messages of Cloudflare Queues, each written, read and deleted once. */
export const dollarsPerMillionMessages = 3 * prices.perMillion.queueOperations;

/** The GB-s of one object that is awake for 30 days. */
export const awakeMonthGbSeconds = 30 * 86_400 * 0.128;

export interface MonthlyUse {
  readonly workerRequests: number;
  readonly objectRequests: number;
  readonly rowsWritten: number;
  readonly rowsRead?: number;
  /** The number of objects that are awake, on average. */
  readonly awakeObjects: number;
  readonly bucketOperations?: number;
}

/**
 * Dollars for a month with the plan. For Durable Objects and R2, Cloudflare rounds the use beyond each included amount up
 * to whole millions. It bills requests to the Worker in proportion.
 */
export function monthlyBill(use: MonthlyUse): number {
  const { planMonth, included, perMillion, awakeGbSeconds } = prices;
  const millionsBeyond = (used: number, free: number): number => Math.max(0, used - free) / 1e6;
  return (
    planMonth +
    millionsBeyond(use.workerRequests, included.workerRequests) * perMillion.workerRequests +
    Math.ceil(millionsBeyond(use.objectRequests, included.objectRequests)) * perMillion.objectRequests +
    Math.ceil(millionsBeyond(use.rowsWritten, included.rowsWritten)) * perMillion.rowsWritten +
    Math.ceil(millionsBeyond(use.rowsRead ?? 0, included.rowsRead)) * perMillion.rowsRead +
    Math.ceil(millionsBeyond(use.bucketOperations ?? 0, included.bucketOperations)) * perMillion.bucketOperations +
    Math.ceil(millionsBeyond(use.awakeObjects * awakeMonthGbSeconds, included.awakeGbSeconds)) * awakeGbSeconds
  );
}
