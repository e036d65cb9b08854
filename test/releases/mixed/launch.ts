/** Starts one runtime whose gateway is of one checkout, and whose objects are of another. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startSingle } from "../../../src/launcher/single.ts";
import { messagesPath, misunderstood } from "./observer.ts";

export interface Mixed {
  readonly url: string;
  /** Resolves with a description as soon as one side refuses a message of the other. */
  readonly refusal: Promise<string>;
  /** The gateway's messages that replicas have answered so far. */
  readonly messages: () => Promise<readonly string[]>;
  readonly stop: () => Promise<void>;
}

/** As in a deployment. The default of a local Synod is `never`. */
const environment = { SYNOD_RENEWALS_WAIT: "asked" };

const quoted = (...path: readonly string[]): string => JSON.stringify(join(...path));

const entryOf = (gateway: string, objects: string): string => `
  import { observed } from ${quoted(import.meta.dirname, "observer.ts")};
  import { decodeClientReply } from ${quoted(gateway, "src/wire/client-codec.ts")};
  import { isTombstoneError } from ${quoted(gateway, "workers/adapters/port.ts")};
  import gateway from ${quoted(gateway, "workers/gateway.ts")};
  export default observed(gateway, { decodeClientReply, isTombstoneError });
  export { Acceptor, Checker, Clock, Replica } from ${quoted(objects, "workers/gateway.ts")};
`;

/** Each argument is the directory of a checkout. */
export async function startMixed(gateway: string, objects: string): Promise<Mixed> {
  const directory = mkdtempSync(join(tmpdir(), "synod-mixed-"));
  const entry = join(directory, "entry.ts");
  writeFileSync(entry, entryOf(gateway, objects));

  const refusal = Promise.withResolvers<string>();
  const log = (line: string): void => {
    if (line.includes(misunderstood)) refusal.resolve(line);
  };

  try {
    const { url, stop } = await startSingle({ entry, dataDir: null, port: 0, environment, log });
    const messages = async (): Promise<readonly string[]> =>
      (await (await fetch(url + messagesPath)).json()) as readonly string[];
    return { url, refusal: refusal.promise, messages, stop };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
