/** The doctor's check for shared queues, with more namespaces and conflicts than it names. */
import { expect, it } from "vitest";
import type { DoctorSession } from "../../../src/cli/doctor/session.ts";
import { checkSharedQueues } from "../../../src/cli/doctor/shared-queues.ts";
import { SynodError } from "../../../src/client/index.ts";

/** @param shared the number of shared queues in each listed namespace. Null: the namespace fails. */
function sessionWith(shared: Readonly<Record<string, number | null>>, cursor: string | null = null): DoctorSession {
  async function ask(_schema: unknown, _method: string, path: string, _body: unknown, options: { through: string }) {
    if (path.startsWith("/namespaces")) return { namespaces: Object.keys(shared).map((name) => ({ name })), cursor };
    const length = shared[options.through];
    if (typeof length !== "number") throw new SynodError("namespace-deleted", "deleted");
    return { sharedQueues: Array.from({ length }, (_, at) => ({ queue: `q${at}`, handlers: ["A", "B"] })) };
  }
  return { connectTo: (namespace: string) => namespace, ask } as unknown as DoctorSession;
}

it("names five of many conflicts, also beside a namespace that fails", async () => {
  const { result, detail } = await checkSharedQueues(sessionWith({ gone: null, shop: 60 }), []);
  expect(result).toBe("warning");
  expect(detail.split("; ").slice(4)).toEqual([expect.stringContaining("the queue q4"), "and 55 more"]);
});

it.each([
  ["the list goes on", sessionWith({ shop: 0 }, "next")],
  ["a namespace fails", sessionWith({ shop: 0, gone: null })],
])("says that it has not checked all namespaces if %s", async (_, session) => {
  const { detail } = await checkSharedQueues(session, []);
  expect(detail).toMatch(/same queue in shop\. Other namespaces were not checked/);
});
