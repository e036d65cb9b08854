/** The work of a heartbeat does not depend on the size of its service. */
import { expect, it } from "vitest";
import { checks, refOf, recordOf, register } from "../../../../support/store/service-examples.ts";
import { ConsulGateway } from "../../../../support/gateway/consul.ts";

/** The status of one request, and the keys that it examines, in a service with this many instances. */
async function costOf(instances: number, path: string, body?: object): Promise<readonly [number, number]> {
  const gateway = new ConsulGateway();
  for (let at = 0; at < instances; at += 1) {
    const check = `service:web-${at}`;
    const record = recordOf({ checks: [{ ...checks[0], check }] });
    const initial = { [check]: { status: "passing", output: "" } } as const;
    gateway.store.do(register({ ref: refOf("web", `web-${at}`), record, initial, indexed: false }));
  }
  const { store } = gateway.store.driver;
  const before = store.examined;
  const { status } = await gateway.send("PUT", path, body, { "content-type": "application/json" });
  return [status, store.examined - before];
}

it.each([
  ["/services/web/web-1/checks/service:web-1", { status: "passing" }, 200],
  ["/services/web/gone/checks/service:gone", { status: "passing" }, 404],
  ["/v1/agent/check/pass/service:web-1", undefined, 200],
  ["/v1/agent/check/pass/service:gone", undefined, 404],
])("[L11] PUT %s examines as many keys in a large service as in a small one", async (path, body, status) => {
  const [, keys] = await costOf(10, path, body);
  expect(await costOf(100, path, body)).toEqual([status, keys]);
});
