/** The gateway's routes and one store, as a server that counts its requests. */
import { vi } from "vitest";
import { Gateway } from "../../support/gateway/permissions.ts";

export class Server {
  readonly gateway = new Gateway();
  requests = 0;
  /** Runs after the gateway has responded. */
  afterwards: () => void = () => undefined;

  readonly fetch = async (url: string, init: RequestInit): Promise<Response> => {
    this.requests += 1;
    const line = `${init.method} ${url.replace(/^http:\/\/[^/]+(\/ns\/\w+)?/, "")}`;
    const key = new Headers(init.headers).get("idempotency-key");
    const headers = key === null ? {} : { "idempotency-key": key };
    const response = await this.gateway.root.open(
      line,
      typeof init.body === "string" ? { body: init.body, headers } : {},
    );
    this.afterwards();
    return response;
  };

  pass(ms: number): void {
    this.gateway.store.skip(ms);
    vi.advanceTimersByTime(ms);
  }
}
