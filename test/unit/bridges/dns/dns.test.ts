/** The DNS bridge: its cache, its upstream queries, and its responses to any input over real sockets. */
import packet from "dns-packet";
import * as fc from "fast-check";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import { Bridge } from "../../../../src/bridges/dns/bridge.ts";
import { bridgeLimits } from "../../../../src/bridges/dns/limits.ts";
import { serveDns, type DnsServer } from "../../../../src/bridges/dns/server.ts";
import type { AskUpstream } from "../../../../src/bridges/dns/upstream.ts";
import { CommandError } from "../../../../src/program/errors.ts";
import { dnsCodes, ednsUdpBytes } from "../../../../src/dns/message.ts";
import { codeOf, replyTo } from "./replies.ts";

const stops: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

function bridgeOf(ask: AskUpstream, datagramBytes = 65_535) {
  const time = { now: 1_000_000 };
  return { bridge: new Bridge({ ask, now: () => time.now, datagramBytes, staleMs: 0, log: () => undefined }), time };
}

interface QueryOptions {
  readonly id?: number;
  readonly name?: string;
  readonly udp?: number;
  readonly dnssecOk?: boolean;
}
const questionOf = ({ id = 7, name = "web.service.synod", udp, dnssecOk = false }: QueryOptions = {}) =>
  packet.encode({
    type: "query",
    id,
    flags: packet.RECURSION_DESIRED,
    questions: [{ type: "A", name }],
    additionals:
      udp === undefined
        ? []
        : [
            {
              type: "OPT",
              name: ".",
              udpPayloadSize: udp,
              flags: dnssecOk ? packet.DNSSEC_OK : 0,
              options: [],
            } as never,
          ],
  });

const decoded = (bytes: Uint8Array | null) => (bytes === null ? null : packet.decode(Buffer.from(bytes)));

describe("Bridge", () => {
  it("caches an answer for its TTL, for all clients and any letter case", async () => {
    let asked = 0;
    const { bridge, time } = bridgeOf(async (query) => {
      asked += 1;
      return replyTo(query, 1);
    });
    const first = decoded(await bridge.answer(questionOf(), "udp"));
    expect(first).toMatchObject({ id: 7, answers: [{ name: "web.service.synod", ttl: 5, data: "10.0.0.0" }] });
    time.now += 2_500;
    const second = decoded(await bridge.answer(questionOf({ id: 8, name: "WEB.service.synod" }), "tcp"));
    expect(second).toMatchObject({ id: 8, answers: [{ name: "WEB.service.synod", ttl: 3 }] });
    expect(asked).toBe(1);
    // Queries with EDNS may get different answers.
    await bridge.answer(questionOf({ udp: 1232 }), "udp");
    await bridge.answer(questionOf({ udp: 1232, dnssecOk: true }), "udp");
    expect(asked).toBe(3);
    time.now += 2_500;
    await bridge.answer(questionOf(), "udp");
    expect(asked).toBe(4);
    expect(bridge.counts).toMatchObject({ answered: 5, fromCache: 1 });
  });

  it("accounts for the age of an upstream answer", async () => {
    const { bridge, time } = bridgeOf(async (query) => ({ ...replyTo(query, 1), ageSeconds: 4 }));
    expect(decoded(await bridge.answer(questionOf(), "udp"))).toMatchObject({ answers: [{ ttl: 1 }] });
    time.now += 1_000;
    await bridge.answer(questionOf(), "udp");
    expect(bridge.counts.fromCache).toBe(0);
  });

  it("merges equal concurrent queries, and limits the upstream requests", async () => {
    const answers: (() => void)[] = [];
    const { bridge } = bridgeOf(
      async (query) => new Promise((resolve) => answers.push(() => resolve(replyTo(query, 1)))),
    );
    const same = Array.from({ length: 1_000 }, async (_, id) => bridge.answer(questionOf({ id }), "udp"));
    expect(answers).toHaveLength(1);
    const others = Array.from({ length: bridgeLimits.questions }, async (_, i) =>
      bridge.answer(questionOf({ name: `n${i}.service.synod` }), "udp"),
    );
    expect(answers).toHaveLength(bridgeLimits.questions);
    for (const answer of answers) answer();
    const ids = (await Promise.all(same)).map((bytes) => decoded(bytes)?.id);
    expect(ids).toEqual(Array.from({ length: 1_000 }, (_, id) => id));
    const codes = (await Promise.all(others)).map(codeOf);
    expect(codes.filter((code) => code === dnsCodes.SERVFAIL)).toHaveLength(1);
    // And again, now that there is room.
    const again = bridge.answer(questionOf({ name: "later.service.synod" }), "udp");
    answers.at(-1)?.();
    expect(codeOf(await again)).toBe(0);
  });

  it("returns SERVFAIL if no deployment answers, and does not cache that", async () => {
    let asked = 0;
    const { bridge } = bridgeOf(async () => {
      asked += 1;
      return null;
    });
    expect(decoded(await bridge.answer(questionOf({ id: 9 }), "udp"))).toMatchObject({ id: 9, rcode: "SERVFAIL" });
    expect(codeOf(await bridge.answer(questionOf(), "udp"))).toBe(dnsCodes.SERVFAIL);
    expect(asked).toBe(2);
  });

  it.each([dnsCodes.SERVFAIL, dnsCodes.REFUSED])("keeps no answer with code %i", async (code) => {
    const { bridge } = bridgeOf(async (query) => replyTo(query, 1, code));
    for (let i = 0; i < 2; i += 1) expect(codeOf(await bridge.answer(questionOf(), "udp"))).toBe(code);
    expect(bridge.counts.fromCache).toBe(0);
  });

  it("limits the size of its cache", async () => {
    const { bridge } = bridgeOf(async (query) => replyTo(query, 1));
    for (let i = 0; i <= bridgeLimits.answers; i += 1) await bridge.answer(questionOf({ name: `n${i}.synod` }), "udp");
    await bridge.answer(questionOf({ name: `n${bridgeLimits.answers}.synod` }), "udp");
    expect(bridge.counts.fromCache).toBe(1);
    await bridge.answer(questionOf({ name: "n0.synod" }), "udp");
    expect(bridge.counts.fromCache).toBe(1);
  });

  it("truncates oversized answers only over UDP", async () => {
    const { bridge } = bridgeOf(async (query) => replyTo(query, 200), ednsUdpBytes);
    const plain = await bridge.answer(questionOf(), "udp");
    expect([plain?.length, decoded(plain)?.flag_tc]).toEqual([35 + 29 * 16, true]);
    const larger = await bridge.answer(questionOf({ udp: 1000 }), "udp");
    expect([larger?.length, decoded(larger)?.answers?.length]).toEqual([35 + 59 * 16 + 11, 59]);
    const most = await bridge.answer(questionOf({ udp: 65_535 }), "udp");
    expect(most?.length).toBeLessThanOrEqual(ednsUdpBytes);
    const least = await bridge.answer(questionOf({ udp: 0x10 }), "udp");
    expect(least?.length).toBeGreaterThan(480);
    const whole = decoded(await bridge.answer(questionOf(), "tcp"));
    expect([whole?.flag_tc, whole?.answers?.length]).toEqual([false, 200]);
  });

  it("answers any input with the same id, or drops it", async () => {
    const { bridge } = bridgeOf(async (query) => replyTo(query, 1));
    const good = questionOf({ udp: 1232 });
    const mutated = fc.array(fc.tuple(fc.nat(good.length - 1), fc.nat(255)), { maxLength: 4 }).map((changes) => {
      const bytes = Uint8Array.from(good);
      for (const [at, value] of changes) bytes[at] = value;
      return bytes;
    });
    await fc.assert(
      fc.property(fc.oneof(fc.uint8Array({ maxLength: 100 }), mutated), async (bytes) => {
        const answer = await bridge.answer(bytes, "udp");
        const isQuestion = bytes.length >= 12 && ((bytes[2] ?? 0) & 0x80) === 0;
        expect(answer !== null).toBe(isQuestion);
        if (answer === null) return;
        expect([answer[0], answer[1], (answer[2] ?? 0) & 0x80]).toEqual([bytes[0], bytes[1], 0x80]);
      }),
      { numRuns: 1_000 },
    );
  });
});

async function bridgeAt(ask: AskUpstream): Promise<DnsServer> {
  const server = await serveDns({ address: "127.0.0.1", port: 0 }, bridgeOf(ask).bridge, () => undefined);
  stops.push(server.stop);
  return server;
}

const framed = (message: Uint8Array): Buffer => {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(message.length);
  return Buffer.concat([length, message]);
};

/** Reads messages from one connection until it closes or `count` have arrived. */
async function overTcp(
  port: number,
  chunks: readonly Uint8Array[],
  count = Infinity,
  end = false,
): Promise<readonly packet.DecodedPacket[]> {
  const socket = connect(port, "127.0.0.1");
  const messages: packet.DecodedPacket[] = [];
  let rest = Buffer.alloc(0);
  const done = new Promise<void>((resolve) => {
    socket.on("error", () => undefined);
    socket.on("close", resolve);
    socket.on("data", (bytes: Buffer) => {
      rest = Buffer.concat([rest, bytes]);
      while (rest.length >= 2 && rest.length >= 2 + rest.readUInt16BE(0)) {
        const size = 2 + rest.readUInt16BE(0);
        messages.push(packet.decode(rest.subarray(2, size)));
        rest = rest.subarray(size);
      }
      if (messages.length >= count) resolve();
    });
  });
  for (const chunk of chunks) {
    socket.write(chunk);
    await new Promise(setImmediate);
  }
  if (end) socket.end();
  await done;
  socket.destroy();
  return messages;
}

async function overUdp(port: number, message: Uint8Array): Promise<packet.DecodedPacket> {
  const socket = createSocket("udp4");
  const answered = once(socket, "message") as Promise<[Buffer]>;
  socket.send(message, port, "127.0.0.1");
  const [bytes] = await answered;
  socket.close();
  return packet.decode(bytes);
}

describe("the bridge's sockets", () => {
  it("answer over UDP and TCP on one port, also after garbage", async () => {
    const { endpoint } = await bridgeAt(async (query) => replyTo(query, 40));
    const garbage = createSocket("udp4");
    for (const bytes of [new Uint8Array(0), new Uint8Array(5), new Uint8Array(600).fill(255)])
      garbage.send(bytes, endpoint.port, "127.0.0.1");
    expect(await overUdp(endpoint.port, questionOf({ id: 3 }))).toMatchObject({ id: 3, flag_tc: true });
    garbage.close();
    const [whole] = await overTcp(endpoint.port, [framed(questionOf({ id: 4 }))], 1);
    expect([whole?.id, whole?.flag_tc, whole?.answers?.length]).toEqual([4, false, 40]);
  });

  it("accept fragmented, pipelined queries and answer them in any order", async () => {
    const last = Promise.withResolvers<void>();
    const { endpoint } = await bridgeAt(async (query) => {
      const [name] = query.question.name;
      if (name === "b") last.resolve();
      // The others are answered at once.
      if (name === "slow") await last.promise.then(async () => new Promise((resolve) => setTimeout(resolve, 50)));
      return replyTo(query, 1);
    });
    const bytes = Buffer.concat(
      ["slow", "a", "b"].map((name, id) => framed(questionOf({ id, name: `${name}.synod` }))),
    );
    const pieces = [...bytes].map((byte) => Uint8Array.of(byte));
    const found = await overTcp(endpoint.port, pieces, Infinity, true);
    expect(found.map(({ id }) => id)).toEqual([1, 2, 0]);
  });

  it("answer more questions than may wait at once, all of them", async () => {
    const { endpoint } = await bridgeAt(async (query) => {
      await new Promise((resolve) => setTimeout(resolve, 5));
      return replyTo(query, 1);
    });
    const count = 3 * bridgeLimits.pipelined;
    const all = Buffer.concat(
      Array.from({ length: count }, (_, id) => framed(questionOf({ id, name: `n${id}.synod` }))),
    );
    const found = await overTcp(endpoint.port, [all], Infinity, true);
    expect(found.map(({ id }) => id).toSorted((a, b) => (a ?? 0) - (b ?? 0))).toEqual(
      Array.from({ length: count }, (_, id) => id),
    );
  });

  it("close the connection on input that is not a query", async () => {
    const { endpoint } = await bridgeAt(async (query) => replyTo(query, 1));
    for (const bytes of [framed(new Uint8Array(0)), framed(new Uint8Array(11)), framed(new Uint8Array(600).fill(255))])
      expect(await overTcp(endpoint.port, [bytes])).toEqual([]);
    expect(await overTcp(endpoint.port, [framed(questionOf()).subarray(0, 9)], Infinity, true)).toEqual([]);
    expect(await overTcp(endpoint.port, [framed(new Uint8Array(12))], 1)).toMatchObject([{ rcode: "FORMERR" }]);
    expect(await overTcp(endpoint.port, [framed(questionOf())], 1)).toHaveLength(1);
  });

  it("refuse an address where something else listens", async () => {
    const { endpoint } = await bridgeAt(async () => null);
    await expect(serveDns(endpoint, bridgeOf(async () => null).bridge, () => undefined)).rejects.toThrow(CommandError);
    const taken = createSocket("udp4");
    taken.bind(0, "127.0.0.1");
    await once(taken, "listening");
    const { port } = taken.address();
    await expect(
      serveDns({ address: "127.0.0.1", port }, bridgeOf(async () => null).bridge, () => undefined),
    ).rejects.toThrow(`cannot listen on 127.0.0.1:${port}: the port is in use`);
    taken.close();
  });
});
