/** Tests the Server-Sent Events of services through the real objects. */
import { describe, expect, it } from "vitest";
import { expectProblem, freshNamespace, get, postJson, putJson, send } from "../../api.ts";
import { Stream, type ServerEvent } from "../../watching.ts";

const instance = { address: "10.0.0.1", port: 8080, ttl: 600 };

async function open(path: string, lastId: string | null = null): Promise<Stream> {
  const response = await get(path, lastId === null ? {} : { "last-event-id": lastId });
  expect([response.status, response.headers.get("content-type")]).toEqual([200, "text/event-stream"]);
  return new Stream(response);
}

/** The next event with content. */
async function next(stream: Stream): Promise<ServerEvent> {
  for (;;) {
    const told = await stream.next();
    if (told === null) throw new Error("the stream has ended");
    if (told.event !== "progress") return told;
  }
}

describe("GET /services/{service}/events", () => {
  it("sends its current state and then its changes, and none of other services", async () => {
    const ns = freshNamespace();
    await putJson(`${ns}/services/web/w1`, instance);
    const stream = await open(`${ns}/services/web/events`);
    expect(await next(stream)).toMatchObject({
      event: "state",
      data: { service: "web", instances: [{ instance: "w1", status: "passing" }], index: 2, revision: 2 },
    });
    expect(await next(stream)).toMatchObject({ event: "ready", id: "2", data: { services: 1, revision: 2 } });
    await putJson(`${ns}/services/web-2/x`, instance);
    await putJson(`${ns}/services/web/w1`, instance);
    await putJson(`${ns}/services/web/w2`, { ...instance, checks: [{ kind: "plain", id: "c", status: "passing" }] });
    expect(await next(stream)).toMatchObject({ event: "registered", data: { service: "web", instance: "w2" } });
    await putJson(`${ns}/services/web/w1`, { ...instance, port: 81 });
    expect(await next(stream)).toMatchObject({ event: "changed", data: { instance: "w1", port: 81 } });
    await putJson(`${ns}/services/web/w2/checks/c`, { status: "critical", output: "down" });
    expect(await next(stream)).toMatchObject({
      event: "health",
      data: { instance: "w2", status: "critical", checks: [{ id: "c", output: "down" }] },
    });
    await send("DELETE", `${ns}/services/web/w2`);
    expect(await next(stream)).toMatchObject({ event: "deregistered", data: { service: "web", instance: "w2" } });
    await stream.close();
  });

  it("[N10] sends the state after a reconnection, also to a client of another store", async () => {
    const ns = freshNamespace();
    for (const name of ["web/w1", "other/o1", "other/o2"]) await putJson(`${ns}/services/${name}`, instance);
    const stream = await open(`${ns}/services/web/events`, "3");
    expect(await next(stream)).toMatchObject({ event: "state", data: { instances: [{ instance: "w1" }] } });
    await stream.close();
  });
});

describe("GET /services/-/events?prefix=", () => {
  it("reports all services with a name prefix", async () => {
    const ns = freshNamespace();
    await putJson(`${ns}/services/web/w1`, instance);
    await putJson(`${ns}/services/web-2/x1`, instance);
    await putJson(`${ns}/services/api/a1`, instance);
    const stream = await open(`${ns}/services/-/events?prefix=web`);
    const states = [await next(stream), await next(stream), await next(stream)];
    expect(states).toMatchObject([
      { event: "state", data: { service: "web" } },
      { event: "state", data: { service: "web-2" } },
      { event: "ready", data: { services: 2 } },
    ]);
    await putJson(`${ns}/services/api/a2`, instance);
    await putJson(`${ns}/services/webber/y1`, instance);
    expect(await next(stream)).toMatchObject({ event: "registered", data: { service: "webber", instance: "y1" } });
    await send("DELETE", `${ns}/services/web/w1`);
    expect(await next(stream)).toMatchObject({ event: "deregistered", data: { service: "web", instance: "w1" } });
    await stream.close();
  });

  it("reports the removal of a whole service to a client that resumes", async () => {
    const ns = freshNamespace();
    await putJson(`${ns}/services/web/w1`, instance);
    await putJson(`${ns}/services/api/a1`, instance);
    const first = await open(`${ns}/services/-/events`);
    const seen = [await next(first), await next(first), await next(first)].at(-1)?.id ?? null;
    await first.close();
    await send("DELETE", `${ns}/services/web/w1`);
    const second = await open(`${ns}/services/-/events`, seen);
    expect(await next(second)).toMatchObject({ event: "state", data: { service: "api" } });
    expect(await next(second)).toMatchObject({ event: "ready", data: { services: 1 } });
    await second.close();
  });
});

describe("[S5] a node's check", () => {
  it.each(["/services/web/events", "/services/-/events?prefix=w"])("is reported by %s", async (path) => {
    const ns = freshNamespace();
    const register = async (more: object): Promise<void> => {
      const response = await putJson(`${ns}/v1/catalog/register`, { Node: "host", Address: "10.0.0.1", ...more });
      expect(response.status).toBe(200);
    };
    const disk = (Status: string, Output: string): object => ({
      Check: { CheckID: "disk", Name: "disk", Status, Output },
    });
    await register({ Service: { ID: "w1", Service: "web" }, ...disk("passing", "half full") });

    const stream = await open(ns + path);
    while ((await next(stream)).event !== "ready");

    // The last change leaves the status of the instance as it is.
    for (const [status, output] of [
      ["critical", "full"],
      ["critical", "read-only"],
    ] as const) {
      await register(disk(status, output));
      expect(await next(stream)).toMatchObject({
        event: "health",
        data: { instance: "w1", status, nodeChecks: [{ id: "disk", status, output }] },
      });
    }
    await stream.close();
  });
});

describe("an alias check", () => {
  it.each(["", "?prefix=w"])(
    "is reported by /services/-/events%s when its target goes into maintenance",
    async (query) => {
      const ns = freshNamespace();
      await putJson(`${ns}/services/db/db-1`, instance);
      await putJson(`${ns}/services/web/w1`, { ...instance, checks: [{ kind: "alias", instance: "db-1" }] });
      const stream = await open(`${ns}/services/-/events${query}`);
      while ((await next(stream)).event !== "ready");
      await putJson(`${ns}/services/db/db-1/maintenance`, { reason: "new disk" });
      for (;;) {
        const { event, data } = await next(stream);
        if ((data as { readonly service: string }).service !== "web") continue;
        expect([event, data]).toMatchObject(["health", { instance: "w1", status: "critical" }]);
        break;
      }
      await stream.close();
    },
  );
});

describe("the name events", () => {
  it("serves for a service, which is looked up and followed like any other", async () => {
    const ns = freshNamespace();
    await putJson(`${ns}/services/events/e1`, instance);
    const found = { service: "events", instances: [{ instance: "e1" }] };
    expect(await (await get(`${ns}/services/events`)).json()).toMatchObject(found);
    for (const path of ["/services/events/events", "/services/-/events"]) {
      const stream = await open(`${ns}${path}`);
      expect(await next(stream)).toMatchObject({ event: "state", data: found });
      await stream.close();
    }
  });

  it("gives a client that expects a stream from a lookup an error, and no empty result", async () => {
    const ns = freshNamespace();
    const response = await get(`${ns}/services/events`, { accept: "text/event-stream" });
    expect(await response.clone().text()).toContain("GET /services/-/events for all services");
    await expectProblem(response, 400, "invalid-header");
    await expectProblem(await get(`${ns}/services/events?prefix=w`), 400, "invalid-query");
    expect((await get(`${ns}/services/events`, { accept: "application/json, text/event-stream" })).status).toBe(200);
  });

  it("is refused for an instance, which could not be read", async () => {
    const ns = freshNamespace();
    const register = ["events", "events-1"].map((name) => ({ service: "web", instance: name, ...instance }));
    await expectProblem(await postJson(`${ns}/services`, { register }), 400, "invalid-name", "not-applied");
    expect((await postJson(`${ns}/services`, { register: register.slice(1) })).status).toBe(200);
  });
});
