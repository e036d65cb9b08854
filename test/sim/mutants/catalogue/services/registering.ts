/** Mutants of registering and removing instances and nodes. */
import type { Mutant } from "../../mutant.ts";

const area = "services";
const register = "src/services/register.ts";
const patching = "test/sim/property/patching.test.ts";
const property = "test/sim/property/registering.test.ts";

export const registering: readonly Mutant[] = [
  {
    name: "keeps-the-lease-of-the-earlier-ttl",
    area,
    rule: "S8",
    wrong: "A dead instance passes for the ttl of its earlier registration.",
    file: "src/services/instance-parts.ts",
    find: "old.ttlMs !== check.ttlMs || before?.region",
    replace: "before?.region",
    check: property,
    expected: /\[S8\]/,
  },
  {
    name: "keeps-the-lease-of-a-nodes-earlier-ttl",
    area,
    rule: "S8",
    wrong: "A dead node passes for the ttl of its earlier registration.",
    file: register,
    find: "kept.definition.ttlMs === definition.ttlMs",
    replace: "kept !== null",
    check: property,
    expected: /\[S8\]/,
  },
  {
    name: "revives-an-expired-check",
    area,
    rule: "S8",
    wrong: "A registration that is repeated makes an expired check pass without a heartbeat.",
    file: "src/services/instance-parts.ts",
    find: '({ kind }) => kind !== "ttl"',
    replace: '({ kind }) => kind !== "alias"',
    check: property,
    expected: /\[S8\]/,
  },
  {
    name: "resets-the-check-of-a-node",
    area,
    rule: "S8",
    wrong: "A node's check that is registered again takes all of its services out of the lookups.",
    file: register,
    find: "!isStated && before !== null &&",
    replace: "isStated && before !== null &&",
    check: property,
    expected: /\[S8\]/,
  },
  {
    name: "refuses-a-stored-instance-for-the-quota",
    area,
    rule: "S30",
    wrong: "In a full namespace, a replica that is behind refuses the renewal of an instance.",
    file: "workers/features/services/changes.ts",
    find: '"quota-exceeded" ? [change] : []',
    replace: '"quota-exceeded" ? [] : []',
    check: "test/sim/full-store.test.ts",
    expected: /\[S30\]/,
  },
  {
    name: "patches-without-a-condition",
    area,
    rule: "S36",
    wrong: "A patch undoes a concurrent change of another field.",
    file: "src/services/instance-parts.ts",
    find: " || ifOwn !== undefined || patchOf !== undefined;",
    replace: " || ifOwn !== undefined;",
    check: patching,
    expected: /\[S36\]/,
  },
  {
    name: "renews-with-an-operators-patch",
    area,
    rule: "S36",
    wrong: "A script that sets weights keeps a dead instance registered.",
    file: "src/services/instance-parts.ts",
    find: "{ lease: instanceLease } : { keepsLease: true }",
    replace: "{ lease: instanceLease } : { lease: instanceLease }",
    check: patching,
    expected: /\[S36\]/,
  },
];
