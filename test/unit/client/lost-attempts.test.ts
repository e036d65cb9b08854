/** A write's first attempt gets no response, and its retry is refused. Only a stored refusal ends the doubt. */
import { beforeAll, describe, expect, it } from "vitest";
import { op, SynodError, type Synod } from "../../../src/client/index.ts";
import { Reports } from "../../../src/client/jobs/reports.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployment } from "./deployment.ts";
import {
  batchOf,
  broken,
  html,
  problemOf,
  refuse,
  scripted,
  ScriptedServer,
  silent,
  useVirtualTime,
  within,
  written,
  type Script,
} from "./scripted-server.ts";

useVirtualTime();
// The gateway then needs no other thread, for which virtual time would not wait.
beforeAll(digestAtOnce);

const unstored = [
  [401, "unauthorized"],
  [403, "forbidden"],
  [410, "namespace-deleted"],
  [413, "too-large"],
  [429, "rate-limited"],
  [500, "misconfigured"],
  [507, "quota-exceeded"],
] as const;

const failed = (status: number, code: string): object => ({ status, problem: problemOf(status, code) });
const forbidden = failed(403, "forbidden");
const failureOf = async (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);
const allFailures = async (...calls: Promise<unknown>[]): Promise<unknown[]> => Promise.all(calls.map(failureOf));

/** Refuses each operation of a batch by itself, and any other request as a whole. */
function refusalOf(body: string, status: number, code: string): Response {
  const { operations } = JSON.parse(body) as { readonly operations?: readonly unknown[] };
  if (operations === undefined) return Response.json(problemOf(status, code), { status });
  return Response.json({ results: operations.map(() => failed(status, code)) });
}

/** A client of a real store. Its first request is held back, and it gets a broken connection instead. */
function withHeldAttempt(refusal?: readonly [status: number, code: string]) {
  const clientOf = deployment();
  const network = { refusal, held: null as Request | null };
  const client = clientOf(
    async (request, send) => {
      if (network.held === null) {
        network.held = request;
        throw new TypeError("fetch failed", { cause: { code: "ECONNRESET" } });
      }
      return network.refusal === undefined ? send() : refusalOf(await request.text(), ...network.refusal);
    },
    { share: true },
  );
  const deliver = async (): Promise<unknown> => network.held && clientOf.send(network.held);
  return { client, other: clientOf(), network, deliver };
}

/** Each writes "old" to the key `a`. @returns the errors of its calls. */
const keyWrites: Readonly<Record<string, (client: Synod) => Promise<unknown[]>>> = {
  "a put": async (client) => allFailures(client.put("a", "old")),
  "shared puts": async (client) => allFailures(client.put("a", "old"), client.put("b", "old")),
  "a batch": async (client) => allFailures(client.batch([op.put("a", "old"), op.put("b", "old")])),
  "a transaction": async (client) => allFailures(client.transact((one) => one.put("a", "old"))),
};

describe.each(Object.entries(keyWrites))("%s", (_, write) => {
  it.each(unstored)("[G6] [G7] stays unknown after %i, and cannot undo the next put", async (status, code) => {
    const { client, network, deliver } = withHeldAttempt([status, code]);
    for (const error of (await within(1000, write(client))) as unknown[])
      expect(error).toMatchObject({ code, outcome: "unknown" });

    network.refusal = undefined;
    await client.put("a", "new");
    await deliver();
    expect((await client.get("a"))?.text()).toBe("new");
  });

  it.each([
    [403, "forbidden"],
    [410, "namespace-deleted"],
  ])("[G6] keeps its key while %i prevents even using that up", async (status, code) => {
    const { client, network, deliver } = withHeldAttempt([status, code]);
    await within(1000, write(client));
    expect(await within(1000, client.put("a", "denied"))).toMatchObject({ code, outcome: "not-applied" });

    network.refusal = undefined;
    await client.put("a", "new");
    await deliver();
    expect((await client.get("a"))?.text()).toBe("new");
  });

  it.each(unstored)(
    "[G7] is not-applied after %i if no attempt was lost, and needs no empty write",
    async (...refusal) => {
      const server = scripted(({ body }) => refusalOf(JSON.stringify(body), ...refusal));
      for (const error of (await within(1000, write(server.client))) as unknown[])
        expect(error).toMatchObject({ outcome: "not-applied" });
      await within(1000, server.client.put("a", "new"));
      expect(server.requests).toHaveLength(2);
    },
  );
});

describe("[G7] a stored refusal ends the doubt", () => {
  it("of a sold-out counter, alone and in a shared request", async () => {
    const take = async (client: Synod): Promise<unknown> => client.add("stock", -1, { min: 0 });
    expect(await within(1000, take(withHeldAttempt().client))).toBeNull();
    const { client } = withHeldAttempt();
    expect(await within(1000, Promise.all([take(client), take(client)]))).toEqual([null, null]);
  });

  it("of a sold-out counter in a transaction, also if the stock returns before the lost attempt arrives", async () => {
    const { client, other, deliver } = withHeldAttempt();
    const taking = client.transact((one) => one.add("stock", -1, { min: 0 }));
    expect(await within(1000, taking)).toMatchObject({ code: "out-of-bounds", outcome: "not-applied" });
    await other.add("stock", 5);
    await deliver();
    expect(await other.add("stock", 0)).toBe(5);
  });

  it.each([
    [404, "lease-not-found"],
    [409, "not-an-integer"],
    [412, "precondition-failed"],
  ])("of an operation with %i, beside one that stays unknown", async (status, code) => {
    const results = [
      { code, outcome: "not-applied" },
      { code: "forbidden", outcome: "unknown" },
    ];
    const newClient = (): Synod => scripted(broken, batchOf(failed(status, code), forbidden)).client;
    const client = newClient();
    expect(await within(1000, allFailures(client.put("a", "1"), client.put("b", "1")))).toMatchObject(results);
    const batching = newClient().batch([op.put("a", "1"), op.put("b", "1")]);
    expect(await within(1000, batching)).toMatchObject({ details: { results } });
  });
});

it("[G7] a batch reports the success of a refused write that its retry has applied", async () => {
  const { client } = scripted(batchOf(forbidden, failed(503, "overloaded")), batchOf(written, written));
  const batching = client.batch([op.put("a", "1"), op.put("b", "1")]);
  expect(await within(1000, batching)).toMatchObject([{ revision: 2 }, { revision: 2 }]);
});

it("[G7] a refused read has no doubt, alone or beside a write", async () => {
  const { client } = scripted(broken, batchOf(forbidden, written));
  expect(await within(1000, client.batch([op.get("a"), op.put("b", "1")]))).toMatchObject({
    outcome: "applied",
    details: { results: [{ outcome: "not-applied" }, { revision: 2 }] },
  });
});

it("[G6] a proxy's 404 uses up no key, however long it lasts", async () => {
  const server = scripted(broken, batchOf(forbidden), html(404));
  await within(1000, server.client.put("a", "old"));
  await within(40_000, server.client.put("a", "during the outage"));
  const [lost] = server.requests.splice(0);
  server.inTurn(batchOf(failed(412, "precondition-failed")), batchOf(written));
  await within(1000, server.client.put("a", "new"));
  expect(server.requests.map(({ key }) => key === lost?.key)).toEqual([true, false]);
});

const refuseEach: Script = ({ body }) => {
  const { proposals, calls } = Object(body) as Partial<Record<string, readonly unknown[]>>;
  const results = (proposals ?? calls)?.map(() => forbidden);
  return results === undefined ? Response.json(problemOf(403, "forbidden"), { status: 403 }) : { results };
};
const limit = { limit: 5, per: 60 } as const;

it.each<[string, (client: Synod) => Promise<unknown>[]]>([
  ["a proposal", (client) => [client.decide("a", "1")]],
  ["shared proposals", (client) => [client.decide("a", "1"), client.decide("b", "1")]],
  ["a job", (client) => [client.enqueue("mail", 1)]],
  ["shared jobs", (client) => [client.enqueue("mail", 1), client.enqueue("mail", 2)]],
  ["a lock", (client) => [client.lock("a")]],
  ["a registration", (client) => [client.register("web", { instance: "a", address: "127.0.0.1", port: 80 })]],
  ["a permit", (client) => [client.limit("a", limit)]],
  ["shared permits", (client) => [client.limit("a", limit), client.limit("b", limit)]],
])("[G7] the refusal of %s is unknown only after a lost attempt", async (_, calls) => {
  for (const [outcome, first] of [
    ["unknown", broken],
    ["not-applied", refuseEach],
  ] as const) {
    const errors = await within(5000, allFailures(...calls(scripted(first, refuseEach).client)));
    for (const error of errors as unknown[]) expect(error).toMatchObject({ code: "forbidden", outcome });
  }
});

it("[G7] a lock stays unknown if Synod has kept its entry, and refuses the next request", async () => {
  const { client } = scripted(refuse(409, "lock-held", { kept: true }), refuse(403, "forbidden"));
  expect(await within(5000, client.lock("a", { wait: 600 }))).toMatchObject({ code: "forbidden", outcome: "unknown" });
});

it.each(["unknown", "not-applied"] as const)(
  "[G7] a worker's reports stay %s when it splits their request",
  async (outcome) => {
    const reports = new Reports(async ({ length }) => {
      throw new SynodError("forbidden", "refused", { status: 403, outcome: length > 1 ? outcome : "not-applied" });
    });
    const errors = await allFailures(reports.send({ id: "a", text: "" }), reports.send({ id: "b", text: "" }));
    expect(errors).toMatchObject([{ outcome }, { outcome }]);
  },
);

it("[G7] a refusal leaves a slow attempt in doubt, but not one that was refused", async () => {
  const overlapped = new ScriptedServer(silent, { timeout: 3 }).inTurn(silent, batchOf(forbidden));
  expect(await within(2000, overlapped.client.put("a", "1"))).toMatchObject({ code: "forbidden", outcome: "unknown" });

  const server = scripted(refuse(503, "overloaded"), batchOf(forbidden));
  expect(await within(1000, server.client.put("a", "1"))).toMatchObject({ code: "forbidden", outcome: "not-applied" });
});

describe("[G7] a lock whose entry could not be withdrawn stays unknown", () => {
  /** The first request for the lock gets no response. Its retry finds the lock held, so the call starts again. */
  function serverWith(emptyWrite: Script, ...laterRequests: Script[]): ScriptedServer {
    const locks = [broken, refuse(409, "lock-held"), ...laterRequests];
    return scripted((request, count) => {
      if (request.line === "POST /txn") return emptyWrite(request, count);
      return (request.line.startsWith("DELETE") ? silent : (locks.shift() ?? silent))(request, count);
    });
  }

  it("if a later request is refused", async () => {
    const { client } = serverWith(refuse(422, "idempotency-key-reused"), refuse(403, "forbidden"));
    expect(await within(5000, client.lock("a", { wait: 30 }))).toMatchObject({ code: "forbidden", outcome: "unknown" });
  });

  it("if the time is over before a later request is sent", async () => {
    const locking = serverWith(silent).client.lock("a", { wait: 30 });
    expect(await within(60_000, locking)).toMatchObject({ code: "deadline", outcome: "unknown" });
  });

  it("if the client is closed before a later request is sent", async () => {
    const { client } = serverWith(silent);
    const locking = failureOf(client.lock("a", { wait: 30 }));
    await within(5000, locking);
    client.close();
    expect(await within(5000, locking)).toMatchObject({ code: "closed", outcome: "unknown" });
  });
});

it("[G6] each write of a denied API token costs one request, however many keys are still to be used up", async () => {
  const server = new ScriptedServer(silent, { share: false });
  await within(60_000, allFailures(...Array.from({ length: 20 }, async (_, at) => server.client.put(`${at}`, ""))));
  const lostKeys = new Set(server.requests.map(({ key }) => key));
  server.inTurn(batchOf(forbidden));
  await within(1000, server.client.put("a", "finds the denial"));

  server.requests.length = 0;
  for (let count = 0; count < 5; count += 1)
    expect(await within(1000, server.client.put("a", ""))).toMatchObject({ code: "forbidden", outcome: "not-applied" });
  expect(server.requests.splice(0)).toHaveLength(5);

  server.inTurn(batchOf(written));
  expect(await within(1000, server.client.put("a", "new"))).toMatchObject({ revision: 2 });
  expect(server.requests.map(({ key }) => lostKeys.has(key))).toEqual([...Array<boolean>(20).fill(true), false]);
});
