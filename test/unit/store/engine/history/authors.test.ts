import { expect, it } from "vitest";
import { decodeCommand, encodeCommand } from "../../../../../src/store/commands/command-codec.ts";
import type { Operation } from "../../../../../src/store/shared/command.ts";
import { decodeChanges } from "../../../../../src/store/engine/history/changes.ts";
import { startOf } from "../../../../../src/store/engine/history/events.ts";
import { decodeClientReply, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import { eventJson } from "../../../../../src/wire/watch-codec.ts";
import { Driver, grant, loadFrom, put, remove, revoke, txn } from "../../../../support/store/driver.ts";
import { deleteStep, putStep, rangeFrom, transaction } from "../../../../support/store/transactions.ts";

function eventsOf({ store }: Driver) {
  const query = { range: rangeFrom("a", "z"), from: startOf(2), puts: true, deletes: true, previous: false };
  const result = store.events(query, { events: 100, bytes: 10_000, changes: 1_000 });
  const reply = decodeClientReply(encodeClientReply({ type: "result", result, revision: store.revision, ageMs: 0 }));
  if (!reply.ok || reply.body.type !== "result" || reply.body.result.type !== "events") throw new Error("no events");
  return reply.body.result.events.map((one) => eventJson(one, false));
}

it("[O6] each change has the author of its command, also after a restart and in a snapshot", () => {
  const driver = new Driver();
  const by = (author: string, operation: Operation) => ({ ...driver.command(operation), author });
  driver.apply(
    by("ann", put("a", "1")),
    driver.command(put("b", "1")),
    by("bob", txn(transaction([], [deleteStep("a"), putStep("c", "1")]))),
    driver.command(remove("b")),
  );
  driver.apply(driver.command(grant("1")), driver.command(put("d", "1", { tie: "1" })), by("cy", revoke("1")));
  const copy = loadFrom(driver);
  driver.reopen();
  for (const one of [driver, copy]) {
    expect(eventsOf(one).map(({ type, key, author }) => [type, key, author].join(" ").trim())).toEqual([
      "put a ann",
      "put b",
      "delete a bob",
      "put c bob",
      "delete b",
      "put d",
      "delete d cy",
    ]);
  }
});

it("[O6] a change without an author is stored as before", () => {
  const driver = new Driver();
  driver.apply(driver.command(put("a", "1")), driver.command(remove("a")));
  expect(driver.sql.all("SELECT changes FROM batches")).toEqual([{ changes: '[["ka",2,0],["ka",3,2,1]]' }]);
});

it.each(['null,0,"ann"', 'null,1,"ann"', '["la",3],0,"ann"'])(
  "[W1] a command that ends in %s keeps its encoding",
  (rest) => {
    const text = `["id",9,0,0,["d","ka",-1],${rest}]`;
    const command = decodeCommand(text);
    if ("type" in command) throw new Error(command.reason);
    expect(encodeCommand(command)).toBe(text);
  },
);

it.each(["null,0", "null,0,7", 'null,2,"ann"', 'null,0,""', 'null,0,"ann",1'])(
  "[W1] a command that ends in %s is malformed",
  (rest) => {
    expect(decodeCommand(`["id",9,0,0,["d","ka",-1],${rest}]`)).toMatchObject({ type: "malformed" });
  },
);

it.each(["0", '"ann",1', "1,1", '1,"ann",1'])("[W1] a change that ends in %s is malformed", (rest) => {
  expect(decodeChanges(`[["ka",2,0,${rest}]]`)).toBeNull();
});
