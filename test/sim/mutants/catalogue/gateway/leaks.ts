/** Mutants of what an API token can learn or change beside its rules. */
import type { Mutant } from "../../mutant.ts";

const common = { area: "leaks", check: "test/sim/property/leaks.test.ts" } as const;
const secrets = "workers/replica-client/permissions/registry-secrets.ts";

export const leaks: readonly Mutant[] = [
  {
    ...common,
    name: "lists-decisions-beyond-the-prefix",
    rule: "Z26",
    wrong: "A list of decisions checks the permission for its prefix, and then ignores that prefix.",
    file: "workers/features/decisions/reading/listing.ts",
    find: "justBefore(prefix), prefix, rows",
    replace: 'justBefore(""), "", rows',
    expected: /\[Z26\] the responses to listDecisions differ/,
  },
  {
    ...common,
    name: "confirms-a-guess-of-a-writer",
    rule: "Z26",
    wrong: "Consul's write of the stored value makes no revision, so a writer can test guesses.",
    file: "workers/compat/consul/kv/steps.ts",
    find: "mayRead && now !== null",
    replace: "now !== null",
    expected: /\[Z26\] the responses to /,
  },
  {
    ...common,
    name: "shows-the-leader-to-a-candidate",
    rule: "Z26",
    wrong: "A campaign that fails shows the leader's value without locks:read.",
    file: "workers/features/locks/routes/elections.ts",
    find: "(mayRead && valueToJson(value))",
    replace: "valueToJson(value)",
    expected: /\[Z26\] the responses to campaign differ/,
  },
  {
    ...common,
    name: "shows-the-headers-of-a-check",
    rule: "Z28",
    wrong: "Every reader of a service sees the Authorization header of its checks.",
    file: secrets,
    find: "Object.fromEntries(Object.keys(check.headers).map((name) => [name, hidden]))",
    replace: "check.headers",
    expected: /\[Z26\] the responses to .*authorization/s,
  },
  {
    ...common,
    name: "shows-a-node-to-its-guest",
    rule: "Z28",
    wrong: "A token registers its service on a foreign node, and reads that node's metadata.",
    file: secrets,
    find: '!may(context, onName("services:write", service))',
    replace: "true",
    expected: /\[Z26\] the responses to .*host-/s,
  },
  {
    ...common,
    name: "keeps-the-last-job-of-a-foreign-queue",
    rule: "Z27",
    wrong: "The manager of a schedule cancels a job in a queue for which it has no rule.",
    file: "src/store/jobs/schedules/schedules.ts",
    find: "(forgets && { last: null })",
    replace: "{}",
    expected: /\[Z27\] \/(jobs|queues)\/\S+ has changed/,
  },
];
