/** Wrong variants of the pusher's claims and reports. */
import type { Twin } from "../../twin.ts";

const inPusher = {
  area: "pusher",
  file: "workers/objects/pusher.ts",
  check: "test/unit/workers/features/jobs/pusher.test.ts",
} as const;
const handlers = "test/unit/workers/features/jobs/handlers.test.ts";

export const pusher: readonly Twin[] = [
  {
    ...inPusher,
    name: "pusher-claims-apart-from-reports",
    rule: "J78",
    wrong: "Each pushed job of a backlog takes two round trips.",
    find: "state.waiting > 0 &&",
    replace: "false &&",
    expected: /\[J78\] one write reports/,
  },
  {
    ...inPusher,
    name: "one-queue-takes-all-pushes",
    rule: "J79",
    wrong: "The hanging requests of one queue stop all other queues.",
    find: "Math.ceil((free - own) / 2)",
    replace: "free",
    expected: /\[J79\]/,
  },
  {
    ...inPusher,
    name: "starts-all-handlers-in-one-event",
    rule: "J80",
    wrong: "Handlers that compute outlast their lease together, and run twice.",
    find: "await (this.#turn = this.#nextTurn().then(async () => this.#renewal));",
    replace: "",
    check: handlers,
    expected: /\[J80\] six handlers/,
  },
  {
    ...inPusher,
    name: "handlers-do-not-back-off",
    rule: "J28",
    wrong: "A Worker that refuses its jobs is called every second.",
    file: "src/store/jobs/queues/push-backoff.ts",
    find: "hasRulesOf050 && queue.settings.declared !== null",
    replace: "false",
    check: handlers,
    expected: /is retried ever more slowly/,
  },
  {
    ...inPusher,
    name: "forgets-an-expected-slot",
    rule: "J81",
    wrong: "A job waits for the next request if its leader fails right after confirming it.",
    file: "src/replica/jobs/notices.ts",
    find: "return this.#expected.length < missing.length;",
    replace: "return false;",
    check: "test/unit/replica/jobs/notices.test.ts",
    expected: /\[J81\]/,
  },
  {
    ...inPusher,
    name: "proposes-before-the-expected-claim",
    rule: "J82",
    wrong: "The claim of each pushed job takes an entry of its own.",
    file: "src/replica/replica.ts",
    find: "return this.#awaitedClaims > 0;",
    replace: "return false;",
    check: "test/unit/workers/features/jobs/log-entries.test.ts",
    expected: /\[J82\] an added job/,
  },
];
