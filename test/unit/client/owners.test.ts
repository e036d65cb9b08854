/** What the library tells Synod about its process and its wait, and how it asks for the times of the history. */
import { expect, it, vi } from "vitest";
import { nameOn } from "../../../src/client/transport/process-name.ts";
import { events, eventText, refuse, scripted, slow, useVirtualTime, within } from "./scripted-server.ts";

useVirtualTime();

it("Deno reads the host name only with the permission, and otherwise gives each process its own name", () => {
  const hostname = vi.fn<() => string>(() => "web-1");
  const nameIf = (state: string): string =>
    nameOn({
      process: { pid: 1, env: {}, getBuiltinModule: () => ({ hostname }) },
      Deno: { permissions: { querySync: () => ({ state }) } },
    });
  expect(nameIf("prompt")).toMatch(/^process-\w{6}:1$/);
  expect(nameIf("denied")).not.toBe(nameIf("denied"));
  expect(hostname).not.toHaveBeenCalled();
  expect(nameIf("granted")).toBe("web-1:1");
});

it("a candidate sends its percent-encoded owner, and with a further request how long it has waited", async () => {
  const server = scripted(slow(60_000, refuse(409, "not-elected")));
  await within(70_000, server.client.stand("e", { value: "v", owner: "名 1" }));
  expect(server.requests.map(({ headers }) => [headers.get("synod-owner"), headers.get("synod-waited")])).toEqual([
    ["%E5%90%8D%201", null],
    ["%E5%90%8D%201", expect.stringMatching(/^6\d$/)],
  ]);
});

it("the history does without times if an older server refuses the parameter", async () => {
  const change = { type: "delete", key: "a", modRevision: 2 };
  const stream = events(eventText("changes", { revision: 2, next: "3", events: [change] }));
  const { client } = scripted((request, count) => {
    if (!request.line.startsWith("GET /watch")) return { keys: [], revision: 2, cursor: null };
    return (request.line.includes("times=") ? refuse(400, "invalid-query") : stream)(request, count);
  });
  expect(await within(0, client.history({ key: "a" }).next())).toMatchObject({ value: { key: "a", revision: 2 } });
});
