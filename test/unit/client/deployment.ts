/** Clients of the gateway's routes and one store, all on the same virtual time. */
import { vi } from "vitest";
import { Synod, type SynodOptions } from "../../../src/client/index.ts";
import { requestTimer } from "../../../workers/adapters/timers.ts";
import { responseTo } from "../../support/gateway/http.ts";
import { OneStore } from "../../support/gateway/one-store.ts";

export type Network = (request: Request, send: () => Promise<Response>) => Promise<Response>;

interface Deployment {
  (network?: Network, options?: SynodOptions): Synod;
  /** Sends a request without the library. */
  readonly send: (request: Request) => Promise<Response>;
}

/**
 * @param aheadMs how far the gateway's clock is ahead of the clients'.
 * @param startsAt the time at the start. Default: a few minutes after 1970.
 */
export function deployment(aheadMs = 0, startsAt?: number): Deployment {
  const store = new OneStore();
  if (startsAt !== undefined) store.skip(startsAt - store.now);
  vi.setSystemTime(store.now);
  const catchUp = (): void => store.skip(Date.now() - store.now);
  store.endsLeases = true;
  store.before = () => (catchUp(), "answered");
  store.pass = async (ms) => pause(ms).then(catchUp);
  const context = { ...store.context, now: () => Date.now(), clock: () => Date.now() + aheadMs, after: requestTimer };
  const client = (network: Network = async (_, send) => send(), options: SynodOptions = {}): Synod => {
    const fetch = async (url: string, init: RequestInit): Promise<Response> => {
      const request = new Request(url, init);
      return network(request, async () => responseTo(context, request));
    };
    return new Synod({ fetch }, options);
  };
  return Object.assign(client, { send: async (request: Request) => responseTo(context, request) });
}

export const pause = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));
