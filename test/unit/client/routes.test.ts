/** The library and the command can do what the HTTP API can. The examples of the API's description stand in for Synod. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { invoke } from "../../../src/cli/command.ts";
import { loadCommands } from "../../../src/cli/commands.ts";
import { isResponseTo } from "../../../src/client/transport/recognition.ts";
import { openApiText } from "../../../workers/features/openapi/routes/document.js";
import { table } from "./route-table.ts";
import { problemOf, ScriptedServer, silent, useVirtualTime, within } from "./scripted-server.ts";

const commands = await loadCommands();

interface Described {
  readonly operationId: string;
  readonly responses: Readonly<
    Record<string, { readonly content?: Readonly<Record<string, { readonly example?: unknown }>> }>
  >;
}

const { paths } = JSON.parse(openApiText) as {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Described>>>>;
};

const routes = Object.entries(paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, { operationId: id, responses }]) => ({
    id,
    method: method.toUpperCase(),
    path,
    pattern: new RegExp(`^${method} ${path.replaceAll(/\{.*?\}/g, "[^/?]+")}(\\?|$)`, "i"),
    example: Object.values(responses)
      .map(({ content }) => content?.["application/json"]?.example)
      .find((example) => example !== undefined),
  })),
);

const routeOf = (line: string) => routes.find(({ pattern }) => pattern.test(line));
const uses = Object.entries(table).map(([id, [method, verb]]) => ({ id, method, verb }));

it("every route has a method and a command, or a reason", () => {
  const advice = "add a line for each new route to test/unit/client/route-table.ts, and remove those of old ones";
  expect(Object.keys(table).toSorted(), advice).toEqual(routes.map(({ id }) => id).toSorted());
});

describe("the library", () => {
  useVirtualTime();

  it.each(uses.flatMap(({ id, method }) => (typeof method === "function" ? [{ id, method }] : [])))(
    "uses $id",
    async ({ id, method }) => {
      const server = new ScriptedServer(
        (request, count) => (count > 5 ? null : routeOf(request.line)?.example) ?? silent(request, count),
      );
      await within(20_000, Promise.resolve(method(server.client)));
      server.client.close();
      expect(server.lines.map((line) => routeOf(line)?.id)).toContain(id);
    },
  );

  it("recognises the response of each route that it or the command uses", () => {
    const isUsed = (id: string): boolean => table[id]?.some((use) => !("reason" in Object(use))) === true;
    const unknown = routes.filter(({ id, method, path, example }) => {
      return isUsed(id) && example !== undefined && !isResponseTo(method, path, example);
    });
    expect(
      unknown.map(({ id }) => id),
      "add them to src/client/transport/recognition.ts",
    ).toEqual([]);
  });
});

describe("the command", () => {
  it.each(uses.flatMap(({ id, verb }) => (typeof verb === "string" ? [{ id, verb }] : [])))(
    "uses $id in synod $verb",
    async ({ id, verb }) => {
      const lines: string[] = [];
      const refusing = vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
        lines.push(`${init?.method ?? "GET"} ${(url as string).replace("http://synod.test/ns/a", "")}`);
        return Promise.resolve(Response.json(problemOf(403, "forbidden"), { status: 403 }));
      });
      onTestFinished(() => refusing.mockRestore());
      const [name, ...args] = `${verb} --url http://synod.test --namespace a`.split(" ");
      const declared = commands.find((one) => one.name === name) ?? expect.fail(`there is no command ${name}`);
      await expect(invoke(declared, args)).rejects.toThrow("forbidden");
      // A token that revokes itself can read nothing afterwards, so it first asks for its own id.
      const earlier = id === "revokeOwnToken" ? ["getOwnToken"] : [];
      expect(lines.map((line) => routeOf(line)?.id)).toEqual([...earlier, id]);
    },
  );

  it("has the commands that use routes while they run", () => {
    const named = uses.flatMap(({ verb }) => (typeof verb === "object" && "during" in verb ? [verb.during] : []));
    expect(commands.map(({ name }) => name)).toEqual(expect.arrayContaining(named));
  });
});
