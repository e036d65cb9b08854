/** Twins of spacing: nothing wrong is ever said, but somebody waits for nothing, or for ever. */
import type { Twin } from "../twin.ts";

const area = "pace";
const rule = "liveness";
const file = "src/support/call-pacing.ts";
const unit = "test/unit/support/call-pacing.test.ts";

export const pace: readonly Twin[] = [
  {
    name: "waits-for-whoever-was-there-before",
    area,
    rule,
    wrong: "Whoever comes while those of the last call stay away has no last moment to leave at.",
    file,
    find: "return Math.max(this.#leftAt + this.#gapMs, this.#endedAt + this.#maxWaitMs);",
    replace: "return Infinity;",
    check: "simulation",
    expected: /\[liveness\]/,
  },
  {
    name: "waits-in-each-round-for-who-left",
    area,
    rule,
    wrong: "Who does not come again is never counted as staying away, and all others wait for them again and again.",
    file,
    find: "if (this.#returning > 0) this.#learnReturn(now - this.#endedAt);",
    replace: "",
    check: unit,
    expected: /who does not come again within a whole round counts as staying away/,
  },
  {
    name: "never-expects-fewer",
    area,
    rule,
    wrong: "After a crowd a single client is held up with each of its requests, for ever.",
    file,
    find: "this.#expected = Math.max(1, this.#carried + waiting);",
    replace: "this.#expected = Math.max(this.#expected, this.#carried + waiting);",
    check: unit,
    expected: /when a crowd has left/,
  },
  {
    name: "waits-the-longer-the-later-it-gets",
    area,
    rule,
    wrong: "Where a process is stopped for a minute, those who wait are held up for minutes more.",
    file,
    find: "return Math.min(longestGaps * this.#defaultGapMs, this.#defaultGapMs + busyMs);",
    replace: "return this.#defaultGapMs + busyMs;",
    check: unit,
    expected: /nobody is held up for ever, however late it gets/,
  },
  {
    name: "sets-no-timer-for-who-waits",
    area,
    rule,
    wrong: "What waits for companions, or for its gap, leaves only when something else happens.",
    file: "src/replica/request-pacing.ts",
    find: "if (at < Infinity) step.wakeBy(at);",
    replace: "",
    check: "test/unit/replica/spacing.test.ts",
    expected: /a command that waits for those who were answered is forwarded/,
  },
  {
    name: "waits-for-those-who-cannot-come",
    area,
    rule,
    wrong:
      "Whenever a gateway leaves without all of its clients, everybody's next batch waits out its gap for nothing.",
    file: "src/replica/request-pacing.ts",
    find: "if (step.counted.includes(this)) return;",
    replace: "",
    check: "test/unit/replica/spacing.test.ts",
    expected: /whoever was answered is there again with one message/,
  },
];
