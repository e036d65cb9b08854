/** Runs the real client library against a `Deployment`, in virtual time. The test must call `useVirtualGlobals`. */
import { Synod } from "../../../src/client/index.ts";
import { withToken } from "../../support/gateway/http.ts";
import { RandomStream } from "../../support/random-stream.ts";
import { ClientProcess } from "../library/client-process.ts";
import { Exchange } from "../library/exchange.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import type { Deployment } from "./deployment.ts";

/** The time that a message takes between a program and its gateway, in ms. */
const latencyMs = 5;

interface ProgramOptions {
  /** The gateway of all requests, or a function that chooses one for each. By default that of the program's region. */
  readonly gateway?: GatewayNode | (() => GatewayNode);
  /** Programs with the same seed draw the same idempotency keys and pauses. */
  readonly seed?: number;
  /** The secret of an API token. */
  readonly token?: string | undefined;
  /** The client's `timeout`, in seconds. */
  readonly timeout?: number | undefined;
}

/** Starts a healthy program. It cannot read event streams. */
export function startProgram(
  { world, cluster }: Deployment,
  region: string,
  main: (synod: Synod) => Promise<void>,
  { gateway = cluster.gateway(region), seed = 1, token, timeout }: ProgramOptions = {},
): void {
  const process = new ClientProcess(world, region, new RandomStream(seed));
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const exchange = new Exchange(process, init.signal);
    world.after(latencyMs, () => {
      world.stir();
      const request = new Request(url, { ...init, signal: null });
      const receiver = typeof gateway === "function" ? gateway() : gateway;
      receiver.fetch(token === undefined ? request : withToken(request, token), (heard) => {
        if (heard?.type !== "answer") return exchange.fail(latencyMs, "ECONNRESET");
        exchange.respond(latencyMs, heard.answer, heard.answer.text);
      });
    });
    return exchange.response;
  };
  process.receive(0, () => {
    main(new Synod("http://127.0.0.1", { fetch, timeout })).catch((error: unknown) => world.fail(error));
  });
}
