/** A lease with a key and a lock are held throughout. Another lock is taken and released all the time. */
import { memberOf, numberIn } from "../recorded/json.ts";
import { expectStatus, Violation, type Caller } from "./caller.ts";
import type { Workload } from "./load.ts";

/** Longer than a scenario, including the hours that it skips. */
const ttl = 86_400;

export async function startLocks(caller: Caller): Promise<Workload> {
  const take = async (lock: string): Promise<number> =>
    numberIn(
      expectStatus(await caller.write(`POST /locks/${lock}`, { ttl }), `taking ${lock}`, 201, 200).json,
      "token",
    );
  expectStatus(await caller.write("POST /leases", { ttl, id: "7" }), "a grant", 201);
  expectStatus(await caller.write("PUT /kv/tied?lease=7", "up"), "a key with a lease", 201);
  const held = await take("held");
  let last = held;
  let turns = 0;

  const renew = async (): Promise<void> => {
    expectStatus(await caller.send("PUT /leases/7"), "renewing the lease", 200);
    expectStatus(await caller.send(`PUT /locks/held/${held}`), "renewing the lock", 200);
  };

  const turn = async (): Promise<void> => {
    const token = await take("turns");
    if (token <= last) throw new Violation(`the fencing token ${token} follows ${last}`);
    const fenced = async (fence: number) => caller.write("PUT /kv/turns", "", { "if-lock": `turns;${fence}` });
    expectStatus(await fenced(last), "a write of a former holder", 412);
    const { json } = expectStatus(await fenced(token), "a write of the holder", 200, 201);
    turns += 1;
    if (numberIn(json, "version") !== turns) throw new Violation(`${turns} writes made ${JSON.stringify(json)}`);
    expectStatus(await caller.write(`DELETE /locks/turns/${token}`), "releasing the lock", 200);
    last = token;
  };

  const audit = async (): Promise<string> => {
    const holder = memberOf((await caller.send("GET /locks/held")).json, "holder");
    if (numberIn(holder, "token") !== held) throw new Violation(`the lock's holder is ${JSON.stringify(holder)}`);
    expectStatus(await caller.send("POST /locks/held", { ttl }), "taking the held lock", 409);
    expectStatus(await caller.send("GET /kv/tied"), "the key of the lease", 200);
    expectStatus(await caller.write("DELETE /leases/7"), "revoking the lease", 200);
    expectStatus(await caller.send("GET /kv/tied"), "the key of the revoked lease", 404);
    expectStatus(await caller.write("POST /leases", { ttl: 1, id: "8" }), "a grant", 201);
    await caller.until("a lease expires", async () => (await caller.send("GET /leases/8")).status === 404);
    return `${turns} locks`;
  };

  return { clients: [renew, turn], audit };
}
