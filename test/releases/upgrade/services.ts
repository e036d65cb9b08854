/** Instances register with a check, report, change and leave. Lookups must show what was acknowledged. */
import { listIn, textIn } from "../recorded/json.ts";
import { expectStatus, Violation, type Caller } from "./caller.ts";
import type { Workload } from "./load.ts";

/** Longer than a scenario, including the hours that it skips. */
const checks = [{ kind: "ttl", id: "beat", ttl: 86_400 }];

/** One lookup must show all instances. */
const lookupLimit = 1000;
const reusedNames = 5;

/** @param onlyRegisters while this holds, the client only adds instances. The next lookup must show them all. */
export function services(caller: Caller, onlyRegisters: () => boolean): Workload {
  const statuses = new Map<string, string>();
  let round = 0;
  let patches = 0;

  const compare = async (): Promise<void> => {
    const { json } = expectStatus(
      await caller.send(`GET /services/web?health=any&limit=${lookupLimit}`),
      "a lookup",
      200,
    );
    const found = listIn(json, "instances").map(
      (one) => `${textIn(one, "instance")} ${textIn(one, "status")} ${textIn(one, "protocol")}`,
    );
    const wanted = [...statuses].map(([instance, status]) => `${instance} ${status}`);
    if (found.toSorted().join() !== wanted.toSorted().join()) {
      throw new Violation(`a lookup shows ${found.join(", ")}, not ${wanted.join(", ")}`);
    }
  };

  const register = async (instance: string): Promise<void> => {
    const registration = { address: "10.0.0.1", port: round, region: "wnam", checks };
    expectStatus(await caller.write(`PUT /services/web/${instance}`, registration), "a registration", 200, 201);
  };

  const add = async (): Promise<void> => {
    if (statuses.size >= lookupLimit - reusedNames) return;
    round += 1;
    const instance = `added-${round}`;
    await register(instance);
    statuses.set(instance, "critical tcp");
  };

  // The names are reused, so instances register again with another port, and after their removal.
  const change = async (): Promise<void> => {
    round += 1;
    const instance = `web-${round % reusedNames}`;
    const path = `/services/web/${instance}`;
    await register(instance);
    const status = round % 2 === 0 ? "passing" : "warning";
    expectStatus(await caller.write(`PUT ${path}/checks/beat`, { status }), "a heartbeat", 200);
    // A gateway before 0.16.0 has no PATCH. Its replicas must apply the patches of a newer gateway.
    const patched = expectStatus(await caller.write(`PATCH ${path}`, { protocol: "udp" }), "a patch", 200, 405);
    patches += patched.status === 200 ? 1 : 0;
    statuses.set(instance, `${status} ${patched.status === 200 ? "udp" : "tcp"}`);
    if (round % 3 === 0) {
      // A repeated removal may find nothing.
      expectStatus(await caller.write(`DELETE ${path}`), "a removal", 200, 404);
      statuses.delete(instance);
    }
    await compare();
  };

  return {
    clients: [async () => (onlyRegisters() ? add() : change())],
    async audit() {
      await compare();
      return `${round} registrations, ${patches} patches`;
    },
  };
}
