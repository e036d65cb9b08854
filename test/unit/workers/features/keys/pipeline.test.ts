/** A pipeline without a platform: replicas that answer when the test says so, in the order that it wants. */
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { ClientReply, ReadRequest, WriteRequest } from "../../../../../src/replica/messages.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { textOf } from "../../../../../src/support/bytes.ts";
import { decodeClientRequest, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import { Pipeline } from "../../../../../workers/features/keys/routes/pipeline.ts";
import { Memory } from "../../../../../workers/isolate/memory.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { contextWith } from "../../../../support/gateway/context.ts";

type Json = Readonly<Record<string, unknown>>;
type Single = WriteRequest | ReadRequest;

interface Call {
  readonly requests: readonly Single[];
  readonly end: (reply: string | null) => void;
}

const settled = async (): Promise<void> => {
  // Fingerprints are made by other threads.
  for (let turn = 0; turn < 5; turn += 1) await new Promise((resolve) => setImmediate(resolve));
};

/** A put returns its numeric value as the revision. A get finds nothing. */
function answerTo(request: Single): Extract<ClientReply, { type: "outcome" | "result" }> {
  if (request.type === "read") {
    return { type: "result", result: { type: "entry", entry: null }, revision: revision(1), ageMs: 0 };
  }
  const at = revision(request.operation.type === "put" ? Number(textOf(request.operation.value)?.trim()) : 1);
  const outcome = { type: "put", revision: at, version: 1, createRevision: at, renewedOnly: false } as const;
  return { type: "outcome", outcome, revision: at };
}

class Fixture {
  readonly calls: Call[] = [];
  readonly frames: Json[] = [];
  closed: number | null = null;
  /** `unread`: bytes that it has not read. */
  readonly client = { unread: 0, lacksRoom: false };
  readonly #timers: (() => void)[] = [];
  #now = 0;
  readonly pipeline: Pipeline;

  /** @param memory that of the isolate, if other pipelines share it. */
  constructor(memory = new Memory()) {
    const context = contextWith(
      async (_port, _to, message) =>
        new Promise((end) => {
          const decoded = decodeClientRequest(message);
          // After a failure, the gateway asks the regions for their state.
          if (message === "" || (decoded.ok && decoded.body.type === "status")) return end(null);
          if (!decoded.ok || decoded.body.type !== "batch") throw new Error("not a batch");
          this.calls.push({ requests: decoded.body.requests, end });
        }),
    );
    // One replica, and all the time in the world.
    const after = (ms: number, then: () => void): (() => void) => {
      if (ms === limits.gateway.pipelineLookMs) this.#timers.push(then);
      return () => undefined;
    };
    const patient = { ...context, memory, regions: ["wnam"] as const, after, now: () => this.#now };
    const { client } = this;
    this.pipeline = new Pipeline(patient, {
      get unread() {
        return client.unread;
      },
      get lacksRoom() {
        return client.lacksRoom;
      },
      send: (text) => this.frames.push(JSON.parse(String(text)) as Json),
      close: (code) => (this.closed = code),
    });
  }

  async take(...requests: readonly Json[]): Promise<void> {
    this.pipeline.take(JSON.stringify({ requests }));
    await settled();
  }

  /** The pipeline looks again whether its client reads. */
  async look(afterMs: number): Promise<void> {
    this.#now += afterMs;
    for (const ring of this.#timers.splice(0)) ring();
    await settled();
  }

  async answer(at: number): Promise<void> {
    const call = this.calls[at];
    if (call === undefined) throw new Error(`there is no call ${at}`);
    call.end(encodeClientReply({ type: "batch", replies: call.requests.map(answerTo) }));
    await settled();
  }

  /** Answers whatever is asked until nothing is. */
  async answerAll(): Promise<void> {
    for (let at = 0; at < this.calls.length; at += 1) await this.answer(at);
  }

  /** The responses so far: the id, with the revision of a successful write or else the status. */
  get told(): readonly (readonly [unknown, unknown])[] {
    return this.frames
      .flatMap(({ results }) => results as readonly Json[])
      .map(({ id, revision: at, status }) => [id, at ?? status] as const);
  }

  get sizes(): readonly number[] {
    return this.calls.map(({ requests }) => requests.length);
  }
}

const put = (id: number, value: string | number = id): Json => ({ id, put: { key: `k${id}`, value: String(value) } });
const get = (id: number): Json => ({ id, get: { key: "a" } });

afterEach(() => void vi.restoreAllMocks());

describe("what is under way", () => {
  it("[U1] is sent under the id of its own request, whichever is answered first", async () => {
    const fixture = new Fixture();
    await fixture.take(put(7));
    await fixture.take(put(9), get(4), put(3));
    expect(fixture.sizes).toEqual([1, 2, 1]);
    await fixture.answer(1);
    expect(fixture.told).toEqual([
      [9, 9],
      [3, 3],
    ]);
    await fixture.answer(2);
    await fixture.answer(0);
    expect(fixture.told.slice(2)).toEqual([
      [4, 404],
      [7, 7],
    ]);
  });

  it("[X1] is sent and answered once, and later requests are sent together", async () => {
    const fixture = new Fixture();
    for (let id = 0; id < 30; id += 1) await fixture.take(put(id));
    expect(fixture.sizes).toEqual([1, 1]);
    await fixture.answer(0);
    expect(fixture.sizes).toEqual([1, 1, 28]);
    await fixture.answer(2);
    await fixture.answer(1);
    expect(fixture.calls.flatMap(({ requests }) => requests)).toHaveLength(30);
    expect(fixture.told.map(([id, at]) => [id, at]).toSorted((a, b) => Number(a[0]) - Number(b[0]))).toEqual(
      Array.from({ length: 30 }, (_, id) => [id, id]),
    );
  });

  it("leaves in parts, where it is much: one is read while another is carried out", async () => {
    const fixture = new Fixture();
    const many = 2 * limits.gateway.pipelineCoalesced;
    await fixture.take(...Array.from({ length: many }, (_, id) => put(id)));
    expect(fixture.sizes).toEqual([limits.gateway.pipelineCoalesced, limits.gateway.pipelineCoalesced]);
    await fixture.answerAll();
    expect(fixture.told).toHaveLength(many);
  });

  it("[U1] is unknown for all coalesced requests when no replica answers", async () => {
    const fixture = new Fixture();
    await fixture.take(put(1), put(2));
    fixture.calls[0]?.end(null);
    await settled();
    const [frame] = fixture.frames;
    expect(frame?.["results"]).toMatchObject([
      { id: 1, status: 503, problem: { outcome: "unknown" } },
      { id: 2, status: 503, problem: { outcome: "unknown" } },
    ]);
  });

  it("is not sent after the client has disconnected", async () => {
    const fixture = new Fixture();
    await fixture.take(put(1));
    fixture.pipeline.end();
    await fixture.answerAll();
    expect(fixture.frames).toEqual([]);
  });
});

describe("an id", () => {
  it("ends the socket when it comes again before its answer, and neither is answered twice", async () => {
    const fixture = new Fixture();
    await fixture.take(put(1));
    await fixture.take(put(1, 2));
    expect(fixture.closed).toBe(1008);
    await fixture.answerAll();
    expect([fixture.sizes, fixture.frames]).toEqual([[1], []]);
  });

  it("is free again once it was answered, or refused", async () => {
    const fixture = new Fixture();
    await fixture.take(put(1));
    await fixture.answer(0);
    await fixture.take({ id: 1, put: { key: "k" } });
    await fixture.take(put(1, 5));
    await fixture.answer(1);
    expect([fixture.closed, fixture.told]).toEqual([
      null,
      [
        [1, 1],
        [1, 400],
        [1, 5],
      ],
    ]);
  });
});

describe("what waits is bounded", () => {
  it("by its number: one more is refused, and as many are taken again as were answered", async () => {
    vi.spyOn(limits.gateway, "pipelineUnanswered" as never, "get" as never).mockReturnValue(3 as never);
    const fixture = new Fixture();
    await fixture.take(put(1), put(2), put(3), put(4));
    expect(fixture.told).toEqual([[4, 503]]);
    await fixture.answer(0);
    await fixture.take(put(5), put(6), put(7), put(8));
    expect(fixture.told.slice(1)).toEqual([
      [1, 1],
      [2, 2],
      [3, 3],
      [8, 503],
    ]);
  });

  it("by the bytes of its values, for as long as they wait", async () => {
    vi.spyOn(limits.gateway, "pipelineBytes" as never, "get" as never).mockReturnValue(1_000 as never);
    const fixture = new Fixture();
    const large = (id: number): Json => put(id, String(id).padEnd(600));
    await fixture.take(large(1), large(2), large(3));
    expect(fixture.told).toEqual([[3, 503]]);
    await fixture.answer(0);
    await fixture.take(large(4), large(5), large(6));
    expect(fixture.told.slice(1)).toEqual([
      [1, 1],
      [2, 2],
      [6, 503],
    ]);
  });

  it("[G41] by the large values of other pipelines, which hold up no small one", async () => {
    onTestFinished(lower({ laneWindowBytes: 10_000, largeBodiesBytes: 100_000 }));
    const memory = new Memory();
    const [first, second, third] = [new Fixture(memory), new Fixture(memory), new Fixture(memory)];
    const large = (id: number): Json => put(id, String(id).padEnd(10_000));
    await first.take(large(1));
    await second.take(large(1));
    await third.take(put(1), ...[2, 3, 4, 5].map((id) => put(id, String(id).padEnd(60_000))));
    expect([first.sizes, second.sizes, third.sizes]).toEqual([[1], [], [1]]);
    expect(third.frames[0]?.["results"]).toMatchObject(
      [2, 3, 4, 5].map((id) => ({ id, problem: { code: "overloaded", outcome: "not-applied" } })),
    );
    await first.answer(0);
    await second.answer(0);
    expect(second.told).toEqual([[1, 1]]);
  });

  it("[L45] by the isolate's memory, which stops a busy pipeline but not a quiet one", async () => {
    const memory = new Memory();
    const [busy, quiet] = [new Fixture(memory), new Fixture(memory)];
    await busy.take(...Array.from({ length: 400 }, (_, id) => put(id, String(id).padEnd(1_000))));
    expect(memory.budget.bytes).toBeGreaterThan(400_000);
    memory.budget.gateway.hold("responses", limits.memory.isolateBufferBytes);
    await busy.take(put(400));
    await quiet.take(put(1));
    await quiet.take(put(2));
    expect([busy.told, quiet.told]).toEqual([[[400, 503]], []]);
    await busy.answerAll();
    expect(memory.budget.bytes).toBe(limits.memory.isolateBufferBytes);
  });

  it("by the values of one call, which must fit a message", async () => {
    vi.spyOn(limits.requests, "valueBytes" as never, "get" as never).mockReturnValue(1_200 as never);
    const fixture = new Fixture();
    await fixture.take(...[1, 2, 3].map((id) => put(id, String(id).padEnd(600))));
    await fixture.answerAll();
    expect(fixture.sizes).toEqual([2, 1]);
  });

  it("by the size of a reply: reads that found no room in it are asked again, two at a time", async () => {
    const fixture = new Fixture();
    const tooLarge = { type: "failed", failure: "too-large", outcome: "not-applied", detail: "" } as const;
    await fixture.take(...[1, 2, 3, 4].map(get), put(5), put(6));
    for (const { requests, end } of fixture.calls)
      end(encodeClientReply({ type: "batch", replies: requests.map(() => tooLarge) }));
    await settled();
    expect(fixture.told.map(String).toSorted()).toEqual(["1,413", "5,413", "6,413"]);
    await fixture.answerAll();
    expect(fixture.sizes).toEqual([2, 4, 2, 1]);
    expect(fixture.told.slice(3).map(([id]) => id)).toEqual([2, 3, 4]);
  });

  it("[L45] by its client's share of the unread bytes: further values are dropped, and read again", async () => {
    onTestFinished(lower({ pipelineUnreadBytes: 650_000 }));
    const fixture = new Fixture();
    const value = new Uint8Array(100_000).fill(120);
    const found = ({ query }: ReadRequest): ClientReply => {
      if (query.type !== "get") throw new Error("not a get");
      const entry = {
        key: query.key,
        value,
        modRevision: revision(2),
        createRevision: revision(2),
        version: 1,
        lease: null,
      };
      return { type: "result", result: { type: "entry", entry }, revision: revision(2), ageMs: 0 };
    };
    const answer = async (calls: readonly Call[]): Promise<void> => {
      for (const { requests, end } of calls) {
        const before = fixture.told.length;
        end(
          encodeClientReply({
            type: "batch",
            replies: requests.flatMap((one) => (one.type === "read" ? found(one) : [])),
          }),
        );
        await settled();
        fixture.client.unread += value.length * (fixture.told.length - before);
      }
    };
    const ids = Array.from({ length: 30 }, (_, at) => at);
    await fixture.take(...ids.slice(0, 15).map(get));
    await fixture.take(...ids.slice(15).map(get));
    await answer(fixture.calls.splice(0));
    expect([fixture.told.length, fixture.calls.length]).toEqual([7, 1]);
    await answer(fixture.calls.splice(0));
    expect([fixture.told.length, fixture.calls.length]).toEqual([7, 0]);

    for (let round = 0; round < 10; round += 1) {
      fixture.client.unread = 0;
      await fixture.look(50);
      expect(Math.max(...fixture.sizes)).toBeLessThanOrEqual(3);
      await answer(fixture.calls.splice(0));
    }
    expect(fixture.told.map(([id]) => Number(id)).toSorted((a, b) => a - b)).toEqual(ids);
  });

  it("[L45] by the number of pipelines: among many, the first reads leave in small calls", async () => {
    onTestFinished(lower({ pipelinesUnreadBytes: 8 * limits.gateway.pipelineFirstReadBytes }));
    const fixture = new Fixture();
    await fixture.take(...Array.from({ length: 100 }, (_, at) => get(at)));
    await fixture.answerAll();
    expect(fixture.sizes).toEqual([4, 4, 92]);
  });

  it("by its calls in all: then the client is asked to go on over another socket", async () => {
    vi.spyOn(limits.gateway, "pipelineCallsInAll" as never, "get" as never).mockReturnValue(3 as never);
    const fixture = new Fixture();
    for (let id = 1; id <= 4; id += 1) {
      await fixture.take(put(id));
      await fixture.answer(id - 1);
    }
    expect(fixture.frames.map(({ last }) => last)).toEqual([undefined, undefined, true, true]);
  });
});

describe("a client that does not read its answers", () => {
  const stalled = async (): Promise<Fixture> => {
    const fixture = new Fixture();
    fixture.client.unread = limits.gateway.pipelineUnreadBytes + 1;
    await fixture.take(put(1));
    expect(fixture.calls).toHaveLength(0);
    return fixture;
  };

  it("is asked nothing for until it reads", async () => {
    const fixture = await stalled();
    await fixture.look(limits.gateway.pipelineStallMs - 1);
    expect(fixture.calls).toHaveLength(0);
    fixture.client.unread = 0;
    await fixture.look(1);
    expect(fixture.calls).toHaveLength(1);
    expect(fixture.closed).toBeNull();
  });

  it("[L45] is asked nothing for while the isolate has no room for its answers", async () => {
    const fixture = new Fixture();
    fixture.client.lacksRoom = true;
    await fixture.take(put(1));
    await fixture.look(1);
    expect(fixture.calls).toHaveLength(0);
    fixture.client.lacksRoom = false;
    await fixture.look(1);
    expect(fixture.calls).toHaveLength(1);
  });

  it("keeps its connection as long as it reads something", async () => {
    const fixture = await stalled();
    for (let times = 0; times < 5; times += 1) {
      fixture.client.unread -= 1 / 8;
      await fixture.look(limits.gateway.pipelineStallMs);
    }
    expect(fixture.closed).toBeNull();
  });

  it("is closed after a while", async () => {
    const fixture = await stalled();
    await fixture.look(limits.gateway.pipelineStallMs);
    expect(fixture.closed).toBe(4408);
  });

  it("is closed at once when it leaves too much, refusals included", async () => {
    const fixture = new Fixture();
    fixture.client.unread = limits.gateway.pipelineUnreadMostBytes + 1;
    await fixture.take({ id: 1, get: { key: "" } });
    expect(fixture.closed).toBe(4408);
  });
});
