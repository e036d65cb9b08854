/** Runs the real client library against a `Deployment`, in virtual time. The test must call `useVirtualGlobals`. */
import { Synod } from "../../../src/client/index.ts";
import { RandomStream } from "../../support/random-stream.ts";
import { ClientProcess } from "../library/client-process.ts";
import { Exchange } from "../library/exchange.ts";
import type { Deployment } from "./deployment.ts";

/** The time that a message takes between a program and its gateway, in ms. */
const latencyMs = 5;

/** Starts a healthy program that sends all its requests to the gateway of `region`. It cannot read event streams. */
export function startProgram(
  { world, cluster }: Deployment,
  region: string,
  main: (synod: Synod) => Promise<void>,
): void {
  const process = new ClientProcess(world, region, new RandomStream(1));
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const exchange = new Exchange(process, init.signal);
    world.after(latencyMs, () => {
      world.stir();
      cluster.gateway(region).fetch(new Request(url, { ...init, signal: null }), (heard) => {
        if (heard?.type !== "answer") return exchange.fail(latencyMs, "ECONNRESET");
        exchange.respond(latencyMs, heard.answer, heard.answer.text);
      });
    });
    return exchange.response;
  };
  process.receive(0, () => {
    main(new Synod("http://127.0.0.1", { fetch })).catch((error: unknown) => world.fail(error));
  });
}
