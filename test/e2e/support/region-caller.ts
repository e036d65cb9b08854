/** A separate runtime that calls a region's internal entrypoint like another region, with arguments from the test. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { compatibilityDate } from "../../../src/launcher/bundle.ts";
import { remoteCalls, storageName } from "../../../src/launcher/config.ts";
import { Keeper } from "../../../src/launcher/keeper-client.ts";
import { RuntimeProcess } from "../../../src/launcher/process.ts";

const worker = `export default {
  async fetch(request, env) {
    const [method, ...said] = await request.json();
    try {
      return Response.json({ answer: await env.DOOR[method](...said) });
    } catch (error) {
      return Response.json({ refused: error.message });
    }
  },
};`;

/** @param socketPath the path of the entrypoint's socket. */
const config = (socketPath: string): string => `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "worker", esModule = embed "stranger.js")],
      compatibilityDate = "${compatibilityDate()}",
      bindings = [(name = "DOOR", service = "door")],
    )),
    (name = "door", external = (address = "unix:${socketPath}", ${remoteCalls})),
    (name = "${storageName}", disk = (path = "objects", writable = true)),
  ],
  sockets = [(name = "stranger", address = "127.0.0.1:0", http = (), service = "main")],
);
`;

export interface CallResult {
  readonly answer?: unknown;
  readonly refused?: string;
}

export interface RegionCaller {
  readonly say: (method: string, ...said: readonly unknown[]) => Promise<CallResult>;
  readonly stop: () => Promise<void>;
}

/** @param directory an empty one, for its files. */
export async function startRegionCaller(socketPath: string, directory: string): Promise<RegionCaller> {
  writeFileSync(join(directory, "stranger.js"), worker);
  const configFile = join(directory, "stranger.capnp");
  writeFileSync(configFile, config(socketPath));
  const keeper = await Keeper.lock(join(directory, "lock"), directory);
  const log = (line: string): void => void process.stderr.write(`stranger: ${line}\n`);
  const sockets = ["stranger"];
  const runtime = await RuntimeProcess.start({ configFile, storageDirectory: directory, sockets, keeper, log });
  const url = `http://127.0.0.1:${runtime.port("stranger")}/`;
  return {
    say: async (...said) =>
      (await fetch(url, { method: "POST", body: JSON.stringify(said) })).json() as Promise<CallResult>,
    stop: async () => {
      await runtime.stop();
      await keeper.release();
    },
  };
}
