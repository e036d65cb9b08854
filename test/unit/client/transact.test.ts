/** Tests `transact`: reads at a revision that may have expired keys, and functions that return too early. */
import { expect, it, onTestFinished } from "vitest";
import type { Transaction } from "../../../src/client/index.ts";
import { refuse, scripted, silent, slow, type Script, type ScriptedServer } from "./scripted-server.ts";

const session = { key: "session", value: "1", createRevision: 2, modRevision: 2, version: 1, lease: "7" };
const found =
  (...lists: readonly (readonly object[])[]): Script =>
  () => ({ succeeded: true, revision: 2, results: lists.map((keys) => ({ get: { keys } })) });

const readSecond = async ({ client }: ReturnType<typeof scripted>): Promise<string | undefined> =>
  client.transact(async (transaction) => {
    await transaction.get("other");
    return (await transaction.get("session"))?.text();
  });

it("[E17] a key with a lease counts if it still exists", async () => {
  expect(await readSecond(scripted(found([]), found([session], [session])))).toBe("1");
});

it("[E17] a key with a lease that has gone makes the transaction run again, after all expired keys", async () => {
  const server = scripted(found([]), found([session], []), found([]), found([]));
  expect(await readSecond(server)).toBeUndefined();
  expect(server.requests.map(({ body }) => Object.keys(body as object).join())).toEqual([
    "then,else",
    "then",
    "then",
    "then",
  ]);
});

it.each<[string, Script]>([
  ["the key was created again", found([session], [{ ...session, createRevision: 4 }])],
  ["the two reads have too many keys", refuse(422, "too-many-keys")],
  ["the two reads are too large", refuse(422, "result-too-large")],
])("[E17] the transaction runs again if %s, even if its function catches the error", async (_, second) => {
  const { client } = scripted(found([]), second, found([]), found([{ ...session, value: "2" }]));
  const text = await client.transact(async (transaction) => {
    await transaction.get("other");
    return (await transaction.get("session").catch(() => null))?.text();
  });
  expect(text).toBe("2");
});

/** @returns a function that lists the rejections that would have ended a Node process. */
function watchRejections(): () => Promise<readonly unknown[]> {
  const reasons: unknown[] = [];
  const note = (reason: unknown): void => void reasons.push(reason);
  process.on("unhandledRejection", note);
  onTestFinished(() => void process.off("unhandledRejection", note));
  return async () => new Promise((resolve) => setTimeout(resolve, 0, reasons));
}

it.each<[string, Script]>([
  ["their keys have gone", found([session], [])],
  ["their revision was compacted", refuse(410, "revision-compacted")],
])("[E17] reads that are awaited in turn run again if %s", async (_, later) => {
  const rejections = watchRejections();
  const { client } = scripted(found([]), later, later, later, found([]));
  const read = await client.transact(async (transaction) => {
    await transaction.get("other");
    const reads = [transaction.get("a"), transaction.get("b"), transaction.list("c")] as const;
    return [await reads[0], await reads[1], await reads[2]];
  });
  expect([read, await rejections()]).toEqual([[null, null, []], []]);
});

it.each<[string, Script]>([
  ["their keys have gone", found([session], [])],
  ["the two reads are too large", refuse(422, "result-too-large")],
])("[E17] the program's own promises of reads do not reject if %s", async (_, later) => {
  const rejections = watchRejections();
  const { client } = scripted(found([]), later, later, found([]));
  const read = await client.transact(async (transaction) => {
    const exists = async (key: string): Promise<boolean> => (await transaction.get(key)) !== null;
    await exists("other");
    const [first, second] = ["a", "b"].map(exists);
    return [await first, await second];
  });
  expect([read, await rejections()]).toEqual([[false, false], []]);
});

it.each(["writes", "throws"])(
  "[E17] a run that has listed a key that has gone does not count if it %s",
  async (end) => {
    // Keys of one transaction have the same revision.
    const live = { ...session, key: "live" };
    const server = scripted(found([]), found([live, session], [live]), found([]));
    await server.client.transact(async (transaction) => {
      await transaction.get("other");
      const { length } = await transaction.list("");
      if (length > 0 && end === "throws") throw new Error("too many sessions");
      transaction.put("count", String(length));
    });
    const commits = server.requests.filter(({ body }) => "if" in Object(body));
    expect(commits).toHaveLength(1);
    expect(commits).toHaveProperty("0.body.then.0.put.value", "0");
  },
);

const lasting = { ...session, key: "lasting" };

it.each<[string, readonly Script[]]>([
  ["one request", [found([lasting, session], [lasting])]],
  ["two requests", [refuse(422, "result-too-large"), found([lasting, session]), found([lasting])]],
])("[E17] a list in %s shows no run an expired key, and a later read does not save that run", async (_, list) => {
  const { client } = scripted(found([]), ...list, found([lasting], [lasting]));
  const seen: string[] = [];
  await client.transact(async (transaction) => {
    await transaction.get("other");
    seen.push((await transaction.list("")).map(({ key }) => key).join());
    await transaction.get("lasting");
  });
  expect(seen).toEqual(["lasting", "lasting"]);
});

it("a failed commit is not repeated, even if an abandoned read then misses a key", async () => {
  let readLate = async (): Promise<unknown> => null;
  const commit: Script = async (...args) => {
    await readLate();
    return refuse(403, "forbidden")(...args);
  };
  const { client } = scripted(found([]), commit, found([session], []));
  const result = client.transact(async (transaction) => {
    await transaction.get("other");
    readLate = async () => transaction.get("session");
    transaction.add("count", 1);
  });
  await expect(result).rejects.toMatchObject({ code: "forbidden" });
});

it.each([
  { during: "a read", responses: [silent], outcome: "not-applied" },
  { during: "the commit", responses: [found([]), silent], outcome: "unknown" },
])(
  "[G7] a transaction whose client is closed during $during has the outcome $outcome",
  async ({ responses, outcome }) => {
    const server = scripted(...responses);
    const call = server.client.transact(async (transaction) => {
      await transaction.get("a");
      transaction.put("a", "1");
    });
    await expect.poll(() => server.requests.length).toBe(responses.length);

    server.client.close();
    await expect(call).rejects.toMatchObject({ code: "closed", outcome });
  },
);

it("[G7] a stream whose client is closed reports no outcome, because it writes nothing", async () => {
  const { client } = scripted(silent);
  const page = client.pages("a").next();
  client.close();
  await expect(page).rejects.toMatchObject({ code: "closed", outcome: undefined });
});

const commitsOf = ({ requests }: ScriptedServer): readonly unknown[] =>
  requests.map(({ body }) => body).filter((body) => "if" in Object(body));

/** Leaves a function running, as `forEach(async ...)` or a missing `await` does. */
const leave = (work: () => Promise<unknown>): void => void work();

const lateWrite = { code: "invalid-argument", message: expect.stringContaining("Add the missing await") as unknown };

it.each<[string, (transaction: Transaction) => Promise<unknown>]>([
  ["a read", async (transaction) => transaction.get("payee")],
  ["a list", async (transaction) => transaction.list("payee")],
  ["two reads in turn", async (transaction) => [await transaction.get("other"), await transaction.get("payee")]],
  [
    "ten awaits without a read",
    async () => {
      for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
    },
  ],
])("[G60] nothing is written if the function returns while writes still wait for %s", async (_, wait) => {
  const rejections = watchRejections();
  const server = scripted(slow(5, found([], [])));
  const paying = server.client.transact((transaction) => {
    transaction.add("payer", -2);
    for (const payee of ["credits/ada", "credits/bob"]) {
      leave(async () => {
        await wait(transaction);
        transaction.add(payee, 1);
      });
    }
  });
  await expect(paying).rejects.toMatchObject({ ...lateWrite, outcome: "not-applied" });
  expect([commitsOf(server), await rejections()]).toEqual([[], []]);
});

it("[G60] a function whose only writes are late fails too", async () => {
  const paying = scripted(found([])).client.transact((transaction) =>
    leave(async () => transaction.put("a", (await transaction.get("a"))?.text() ?? "")),
  );
  await expect(paying).rejects.toMatchObject(lateWrite);
});

it("[G60] the loser of Promise.any does not fail the transaction, and is not compared", async () => {
  const server = scripted(found([]), slow(5, found([], [])), found([]));
  const winner = await server.client.transact(async (transaction) => {
    const free = async (seat: string): Promise<string> => transaction.get(seat).then(() => seat);
    const seat = await Promise.any(["a", "b"].map(free));
    transaction.put(seat, "ada");
    return seat;
  });
  expect(winner).toBe("a");
  expect(commitsOf(server)).toMatchObject([{ if: [{ key: "a" }] }]);
});

it("[G60] a late read that fails keeps the writes from a commit, and leaves a result without writes alone", async () => {
  const server = scripted(refuse(403, "forbidden"));
  const run = async (writes: boolean): Promise<string> =>
    server.client.transact((transaction) => {
      void transaction.get("payee");
      if (writes) transaction.add("payer", -1);
      return "result";
    });
  await expect(run(true)).rejects.toMatchObject({ code: "forbidden" });
  expect([await run(false), commitsOf(server)]).toEqual(["result", []]);
});

it("[G60] a late read whose revision was compacted makes the function run again", async () => {
  const server = scripted(found([]), refuse(410, "revision-compacted"), found([], []));
  let runs = 0;
  await server.client.transact(async (transaction) => {
    runs += 1;
    await Promise.any([transaction.get("a"), transaction.get("b")]);
    transaction.put("a", "ada");
  });
  expect([runs, commitsOf(server).length]).toEqual([2, 1]);
});

it.each([
  [true, "applied"],
  [false, "not-applied"],
])("[G60] a write during a commit that succeeds (%s) fails the transaction as %s", async (succeeded, outcome) => {
  let writeLate = (): void => undefined;
  const server = scripted(() => {
    writeLate();
    return { succeeded, revision: 2, results: [] };
  });
  const paying = server.client.transact((transaction) => {
    transaction.add("payer", -1);
    writeLate = () => transaction.add("payee", 1);
  });
  await expect(paying).rejects.toMatchObject({ ...lateWrite, outcome });
  expect(server.requests).toHaveLength(1);
});

it("[G60] a write after the end of the transaction throws", async () => {
  const ended = await scripted(found()).client.transact((transaction) => {
    transaction.add("payer", -1);
    return transaction;
  });
  expect(() => ended.add("payee", 1)).toThrow("Add the missing await");
});
