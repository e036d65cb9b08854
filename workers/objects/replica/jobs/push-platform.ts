/** What the `Pusher` and its parts need from their replica, and how they write to the log through it. */
import { limits } from "../../../../src/support/limits.ts";
import type { MemoryShare } from "../../../../src/support/memory/memory-budget.ts";
import type { Random } from "../../../../src/support/random.ts";
import { pauseAfter } from "../../../../src/support/timing/back-off.ts";
import type { ClientReply, ClientRequest } from "../../../../src/replica/messages.ts";
import type { JobResult, JobCommand } from "../../../../src/store/jobs/commands.ts";
import type { AttemptUpdate } from "../../../../src/store/jobs/queues/job-commands.ts";
import type { Push } from "../../../../src/store/jobs/storage/record.ts";
import type { Store } from "../../../../src/store/store.ts";
import type { HandlerSource } from "../../../adapters/port.ts";
import type { PushedJob } from "../../../features/jobs/push.ts";
import { freshIdentity } from "../../../http/identity.ts";
import type { HandlersPlatform } from "./handled-queues.ts";
import type { NotePlatform } from "./sent-attempts.ts";

export interface Handlers extends Pick<HandlersPlatform, "store" | "validMs" | "codeVersion" | "declarations"> {
  readonly orRestart: NotePlatform["orRestart"];
  /** Like `PushPlatform.deliver`. */
  deliver(source: HandlerSource, job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate>;
}

export interface PushPlatform extends Omit<HandlersPlatform, keyof Handlers> {
  readonly namespace: string;
  readonly region: string;
  /** Absent if no Worker has handlers. */
  readonly handlers?: Handlers | undefined;
  readonly store: NotePlatform["store"] & Pick<Store, "firstTimer" | "dueTimers" | "claimedJobs" | "provenSemantics">;
  readonly random: Random;
  readonly memory: MemoryShare;
  /** True if this replica no longer serves the namespace (SPEC M22). */
  hasLeft(): boolean;
  /** Sends a request to this replica, as a client would. It is handled after the current event. */
  ask(request: ClientRequest): Promise<ClientReply>;
  /** Sends the job's HTTP request. @returns `released` if `stop` has aborted the request. */
  deliver(push: Push, job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate>;
}

/** Repeats the command under the same id until the log has answered. @returns null if no try succeeded. */
export async function writeToLog(
  platform: PushPlatform,
  command: JobCommand,
  tries: number = limits.jobs.pushWriteTries,
): Promise<JobResult | null> {
  let identity = freshIdentity(platform.random);
  for (let tried = 0; tried < tries && !platform.hasLeft(); tried += 1) {
    if (tried > 0) await pause(platform, pauseAfter(tried, limits.log.silenceMinMs, limits.jobs.jobTimerPauseMs));
    const reply = await platform.ask({ type: "write", ...identity, operation: { type: "jobs", command } });
    if (reply.type !== "outcome") continue;
    if (reply.outcome.type === "jobs") return reply.outcome.answer;
    // The store has refused the command, and would repeat that refusal for the same id.
    identity = freshIdentity(platform.random);
  }
  return null;
}

export async function pause(platform: PushPlatform, ms: number): Promise<void> {
  return new Promise((resolve) => void platform.after(ms, resolve));
}
