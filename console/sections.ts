/** The sections of the console, in the order of the navigation. A new view needs only a line here. */
import type { FunctionComponent } from "preact";
import type { IconName } from "./parts/icon.tsx";
import type { Name } from "./state/names.ts";
import { Decision, Decisions } from "./views/decisions/decisions.tsx";
import { Job } from "./views/jobs/job.tsx";
import { Queue, Queues } from "./views/jobs/queues.tsx";
import { Run } from "./views/jobs/run.tsx";
import { Schedule, Schedules } from "./views/jobs/schedules.tsx";
import { Workflow, Workflows } from "./views/jobs/workflows.tsx";
import { Key, NewKey } from "./views/keys/key.tsx";
import { Keys } from "./views/keys/keys.tsx";
import { Watch } from "./views/keys/watch.tsx";
import { Lease, Leases } from "./views/leases.tsx";
import { Election, Elections, Lock, Locks } from "./views/locks.tsx";
import { Overview } from "./views/overview/overview.tsx";
import { RateLimits } from "./views/rate-limits.tsx";
import { Reference, Route } from "./views/reference.tsx";
import { Service, Services } from "./views/services.tsx";
import { NewToken } from "./views/tokens/new-token.tsx";
import { Token, Tokens } from "./views/tokens/tokens.tsx";

export interface Section {
  /** The first path segment of the section's list, such as `keys` in `#/keys`. */
  readonly view: string;
  readonly title: string;
  readonly icon: IconName;
  /** The keyboard shortcut: `g` and then this letter opens the section. */
  readonly letter: string;
  readonly List: FunctionComponent;
  /** The detail views by first path segment. Each shows the resource that the rest of the address names. */
  readonly details: Readonly<Record<string, FunctionComponent<{ readonly name: Name }>>>;
}

const section = (
  view: string,
  title: string,
  icon: IconName,
  letter: string,
  List: Section["List"],
  details: Section["details"] = {},
): Section => ({ view, title, icon, letter, List, details });

export const groups: Readonly<Record<string, readonly Section[]>> = {
  "": [
    section("", "Overview", "overview", "o", Overview),
    section("decisions", "Decisions", "decision", "d", Decisions, { decisions: Decision }),
    section("services", "Services", "service", "s", Services, { services: Service }),
  ],
  Store: [
    section("keys", "Keys", "key", "k", Keys, { keys: Key, "new-key": NewKey }),
    section("watch", "Watch", "watch", "w", Watch),
    section("leases", "Leases", "lease", "t", Leases, { leases: Lease }),
  ],
  Coordination: [
    section("locks", "Locks", "lock", "l", Locks, { locks: Lock }),
    section("elections", "Elections", "leader", "e", Elections, { elections: Election }),
    section("limits", "Rate limits", "limit", "m", RateLimits),
  ],
  Jobs: [
    section("queues", "Queues", "queue", "q", Queues, { queues: Queue, jobs: Job }),
    section("workflows", "Workflows", "workflow", "f", Workflows, { workflows: Workflow, runs: Run }),
    section("schedules", "Schedules", "schedule", "c", Schedules, { schedules: Schedule }),
  ],
  Server: [
    section("tokens", "API tokens", "token", "a", Tokens, { tokens: Token, "new-token": NewToken }),
    section("api", "API reference", "code", "i", Reference, { api: Route }),
  ],
};

export const sections: readonly Section[] = Object.values(groups).flat();
