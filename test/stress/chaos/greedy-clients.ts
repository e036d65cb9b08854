/** Participants that take more than their share. Each runs for a while next to normal clients (`greedy.ts`). */
import { integerBetween, seededRandom } from "../../../src/support/random.ts";
import { limits } from "../../../src/support/limits.ts";
import { RawSocket } from "../../support/processes/raw-socket.ts";
import { exchange } from "./clients/http.ts";
import { pause } from "./clients/pause.ts";

export interface Target {
  /** The gateways of the regions that answer. */
  readonly gateways: readonly string[];
  /** The process of another region than the leader's, and not one of `gateways`. */
  readonly hanging: number;
}

/** Takes part until `isOver`. */
type Participant = (target: Target, isOver: () => boolean) => Promise<void>;

/** Sends sequential requests on each of the given number of connections. */
const flood =
  (connections: number, send: (gateway: string, name: string) => Promise<unknown>): Participant =>
  async ({ gateways }, isOver) => {
    const [gateway = ""] = gateways;
    await Promise.all(
      Array.from({ length: connections }, async (_, connection) => {
        for (let count = 0; !isOver(); count += 1) await send(gateway, `greedy-${connection}-${count % 20}`);
      }),
    );
  };

/** All clients have the same address here, so only the `User-Agent` distinguishes this one. */
const put = async (gateway: string, name: string, body: string) =>
  exchange(`${gateway}/kv/${name}`, { method: "PUT", body, headers: { "user-agent": "greedy" } });

const largest = "x".repeat(limits.requests.smallValueBytes);

/** Clients that disconnect a few milliseconds after they have sent a request. */
const leave: Participant = async ({ gateways }, isOver) => {
  const random = seededRandom(1);
  for (let count = 0; !isOver(); count += 1) {
    const url = `${gateways[count % gateways.length]}/kv/left-${count % 50}`;
    const method = count % 2 === 0 ? "PUT" : "GET";
    const walksAwayAfterMs = integerBetween(random, 1, 20);
    void exchange(url, { method, walksAwayAfterMs, ...(method === "PUT" ? { body: "x" } : {}) });
    await pause(20);
  }
};

/** A pipeline that asks for large values and never reads them, and watches that are never read. */
const neverRead: Participant = async ({ gateways }, isOver) => {
  const [gateway = ""] = gateways;
  await put(gateway, "unread", largest);
  const sockets: RawSocket[] = [];
  const open = async (path: string): Promise<RawSocket> => {
    const socket = await RawSocket.open(gateway, path);
    sockets.push(socket);
    socket.stopReading();
    return socket;
  };
  for (let count = 0; count < 20; count += 1) await open("/watch?prefix=unread");
  const pipeline = await open("/pipeline");
  for (let id = 0; !isOver(); id += 1) {
    if (id < 500) pipeline.send(JSON.stringify({ requests: [{ id, get: { key: "unread" } }] }));
    await put(gateway, "unread", largest);
  }
  for (const socket of sockets) socket.reset();
};

const hang: Participant = async ({ hanging }, isOver) => {
  // Requests on their way through its gateway are answered first.
  await pause(1_000);
  process.kill(hanging, "SIGSTOP");
  try {
    while (!isOver()) await pause(100);
  } finally {
    process.kill(hanging, "SIGCONT");
  }
};

const idle: Participant = async (_, isOver) => {
  while (!isOver()) await pause(100);
};

/** The first participant is the baseline. */
export const participants: ReadonlyMap<string, Participant> = new Map([
  ["no other client", idle],
  ["one client sends all it can", flood(16, async (gateway, name) => put(gateway, name, "x"))],
  ["one client writes the largest values", flood(4, async (gateway, name) => put(gateway, name, largest))],
  ["clients disconnect during requests", leave],
  ["clients never read", neverRead],
  ["a region hangs", hang],
]);
