/** The switches and the report. All gateways and objects of the strict mode run in one isolate, and share them. */
import { allOff, type Report, type Selector, type Switches } from "../switches.ts";

export const state: { switches: Switches; readonly report: Report } = {
  switches: allOff,
  report: {
    deepestCall: 0,
    mostFetches: 0,
    mostObjectCalls: 0,
    mostConnections: 0,
    objectCalls: 0,
    workerCalls: 0,
    refused: [],
    alarms: 0,
    alarmsGivenUp: [],
    endedWaitUntil: 0,
    evictions: 0,
  },
};

/** A gateway or an object, as selectors see it. */
export interface Identity {
  readonly kind: string;
  readonly region: string;
  /** "" for gateways and clocks. */
  readonly namespace: string;
}

export const nameOf = ({ kind, region, namespace }: Identity): string => `${kind} ${region} ${namespace}`.trim();

export const applies = (selector: Selector, { kind, region, namespace }: Identity): boolean =>
  selector.split(" ").every((word) => ["*", kind, region, namespace].includes(word));

export const isListed = (selectors: readonly Selector[], identity: Identity): boolean =>
  selectors.some((selector) => applies(selector, identity));

export const selected = <Value>(values: Readonly<Record<Selector, Value>>, identity: Identity): Value | undefined =>
  Object.entries(values).findLast(([selector]) => applies(selector, identity))?.[1];

/** The runtime's own functions, before `globals.ts` replaces them. */
export const real = {
  now: Date.now,
  setTimeout: setTimeout.bind(globalThis) as (callback: () => void, ms: number) => number,
  clearTimeout: clearTimeout.bind(globalThis) as (timer: number | null) => void,
  fetch: fetch.bind(globalThis),
};

export const sleep = async (ms: number): Promise<void> => new Promise((resolve) => void real.setTimeout(resolve, ms));
