/** A run changes between the two reads of one request, and the replica then restarts. */
import { expect, it } from "vitest";
import { SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { Gateway } from "../../../../support/gateway/permissions.ts";

it.for(["/runs/ID", "/runs/ID/steps/a", "/runs/ID/steps/b", "/workflows/w/runs?key=k"])(
  "[J90] GET %s shows one revision although the replica restarts",
  async (path) => {
    const gateway = new Gateway();
    const { root, store, context } = gateway;
    store.driver.semantics = SEMANTICS;
    await root.must("PUT /workflows/w", { steps: { a: { queue: "q" }, b: { queue: "q", after: ["a"] } } });
    const run = String((await root.must("POST /workflows/w/runs", { key: "k" }))["id"]);
    const finish = async (done: string): Promise<void> => {
      const { jobs } = (await root.must("POST /queues/q/claims", {})) as { jobs: { id: string; token: number }[] };
      await root.must("POST /attempts", { attempts: jobs.map(({ id, token }) => ({ id, token, done })) });
    };
    await finish("old");
    const call: RequestContext["transport"]["call"] = async (...sent) => {
      const reply = await context.transport.call(...sent);
      if (gateway.context === context) return reply;
      gateway.context = context;
      await finish("old");
      await root.must(`POST /runs/${run}/retry`, { from: "a" });
      for (const result of ["new", "new"]) await finish(result);
      store.driver.reopen();
      return reply;
    };
    gateway.context = { ...context, transport: { call } };
    const line = `GET ${path.replace("ID", run)}`;
    const interrupted = await root.must(line);
    expect(gateway.context).toBe(context);
    expect(interrupted).toEqual(await root.must(line));
  },
);
