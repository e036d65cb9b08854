/** Requests in which one field decides the response. A short random run has no such request for some fields. */
import type { Action } from "./actions.ts";
import { base64 } from "./choices.ts";

const keyOf = (name: string): string => base64(`~fields/${name}`);
const all = { key: keyOf(""), range_end: base64("~fields0") };
const lease = 701;

export const everyField: Action = async (run) => {
  await run.call("lease grant", "/v3/lease/grant", { ID: lease, TTL: 5000 });
  const before = run.revision;
  // Each sort target gives the three keys another order.
  for (const [name, value] of ["c2", "a0", "b3", "a0", "a1", "c2"]) {
    const put = { key: keyOf(name ?? ""), value: base64(value ?? ""), lease: name === "b" ? lease : 0 };
    await run.call("put", "/v3/kv/put", put);
  }
  const ranges = [
    ...["VERSION", "CREATE", "MOD", "VALUE"].map((sort_target) => ({ sort_target })),
    { min_create_revision: before + 2 },
    { max_create_revision: before + 2 },
    { min_mod_revision: before + 5 },
    { max_mod_revision: before + 5 },
  ];
  for (const range of ranges) await run.call("range", "/v3/kv/range", { ...all, ...range });

  // Each is true of the key `b`, and of no other.
  const comparisons = [
    { target: "VERSION", version: 1 },
    { target: "CREATE", create_revision: before + 3 },
    { target: "MOD", mod_revision: before + 3 },
    { target: "VALUE", value: base64("3") },
    { target: "LEASE", lease },
  ];
  for (const comparison of comparisons) {
    for (const range of [{}, { range_end: all.range_end }]) {
      await run.call("txn", "/v3/kv/txn", { compare: [{ key: keyOf("b"), ...range, ...comparison }] });
    }
  }

  for (const kept of [{ ignore_lease: true, value: base64("4") }, { ignore_value: true }]) {
    await run.call("put", "/v3/kv/put", { key: keyOf("b"), ...kept });
    await run.call("range", "/v3/kv/range", all);
    await run.call("lease timetolive", "/v3/lease/timetolive", { ID: lease, keys: true });
  }
  await run.call("deleterange", "/v3/kv/deleterange", all);
  await run.call("lease revoke", "/v3/lease/revoke", { ID: lease });
};
