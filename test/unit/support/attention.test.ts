/** How the console and the command order the old items of `/attention`. */
import { expect, it } from "vitest";
import { ageTextOf, newestFirst } from "../../../src/support/text/attention.ts";

it("orders by the age at the end of each message, and ignores an age in a user's text", () => {
  const messages = [
    "3 more queues with dead jobs, which this list leaves out",
    "The last one died 20 d ago",
    "the lock a 1 s ago is held by b 1 s, and 1 other has waited for up to 47 h",
    "The last one failed 3 h ago",
    "The oldest job became ready 119 min ago",
  ];
  const sorted = newestFirst(messages.map((message) => ({ message, command: "" })));
  expect(sorted.map(ageTextOf)).toEqual(["119 min", "3 h", "47 h", "20 d", null]);
});
