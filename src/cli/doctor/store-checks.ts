/** The checks of `synod doctor` that use keys, locks and streams. */
import * as v from "valibot";
import { LongPoll } from "../../client/transport/long-poll.ts";
import { SynodError } from "../../client/error.ts";
import { bugAdvice, failed, milliseconds, ok, platformAdvice, seconds, warning, type Finding } from "./finding.ts";
import type { DoctorSession } from "./session.ts";

/** The ttls to try, in seconds. A short ttl is quick, but may expire before a slow deployment confirms the lock. */
const lockTtls = [2, 6, 15] as const;
/** The ttl of the second client, which waits for the lock, in seconds. It must outlast a slow renewal. */
const waiterTtl = 15;
/** How long after its ttl a lock may pass on without a warning. A lease usually ends within 3 s after its ttl. */
const lockSlackMs = 5_000;
/** The check fails if the lock has not passed on after this time. */
const lockWaitMs = 30_000;
/** The check fails if the event of a watched key has not arrived after this time. */
const streamMs = 15_000;

/** Writes a key and reads it back. @param lease this run's lease, whose end deletes the key. */
export async function checkWriteAndRead(session: DoctorSession, lease: string): Promise<Finding> {
  const [key, value] = [`${session.id}-value`, `written by ${session.id}`];
  const startedAt = performance.now();
  await session.send("PUT", `/kv/${key}?lease=${lease}`, value);
  const writtenAt = performance.now();
  const listing = v.object({ keys: v.array(v.object({ value: v.string() })) });
  const { keys } = await session.ask(listing, "GET", `/kv?prefix=${key}`);
  if (keys[0]?.value !== value) return failed("a read did not return the value that was just written", bugAdvice);
  return ok(
    `write ${milliseconds(writtenAt - startedAt)}, linearizable read ${milliseconds(performance.now() - writtenAt)}`,
  );
}

const held = v.object({ token: v.number() });

interface AbandonedLock {
  readonly token: number;
  readonly ttl: number;
  readonly requestedAt: number;
}

/** Takes the lock with the shortest ttl that works, and never renews it. Null if every ttl expires too early. */
async function abandonLock(session: DoctorSession, path: string): Promise<AbandonedLock | null> {
  for (const ttl of lockTtls) {
    const requestedAt = performance.now();
    const lock = await unless(["lock-lost"], session.ask(held, "POST", path, { ttl }, { repeatable: "once" }));
    if (lock !== null) return { token: lock.token, ttl, requestedAt };
  }
  return null;
}

/** Lets a lock expire, takes it as a second client, and checks that a write with the old fencing token is refused. */
export async function checkLock(session: DoctorSession, lease: string): Promise<Finding> {
  const path = `/locks/${session.id}`;
  const first = await abandonLock(session, path);
  if (first === null) return failed("each lock expired before Synod had confirmed it", platformAdvice);
  const { ttl: lockTtl, requestedAt } = first;
  const heldAt = performance.now();
  const responseMs = 6_000;
  const wait = Math.min(60, Math.ceil(session.within(lockWaitMs) / 1000));
  const options = {
    repeatable: "once",
    ...new LongPoll(wait, responseMs).waitListRequest(wait),
    timeoutMs: lockWaitMs + responseMs,
    final: ["lock-held"],
  } as const;
  const second = await unless(
    ["lock-held", "deadline"],
    session.ask(held, "POST", path, { ttl: waiterTtl, wait }, options),
  );
  const freeAt = performance.now();
  const advice = `A lock stays with a failed holder for that long. See the findings on alarms and clocks. ${platformAdvice}`;
  const lock = `a lock with a ttl of ${lockTtl} s`;
  if (second === null)
    return failed(`${lock} had not passed to the next client after ${seconds(freeAt - heldAt)}`, advice);
  session.deleteLater(`${path}/${second.token}`);
  if (freeAt - requestedAt < lockTtl * 1000)
    return failed(`${lock} ended after only ${seconds(freeAt - requestedAt)}`, bugAdvice);
  const headers = { "if-lock": `${session.id};${first.token}` };
  const late = await unless(
    ["lock-lost"],
    session.send("PUT", `/kv/${session.id}-late?lease=${lease}`, "", { headers }),
  );
  if (late !== null) return failed("the former holder of a lock could still write with its fencing token", bugAdvice);
  const detail = `${lock} passed to the next client after ${seconds(freeAt - heldAt)}`;
  return freeAt - heldAt > lockTtl * 1000 + lockSlackMs ? warning(detail, advice) : ok(detail);
}

/** @returns null if the request fails with one of these codes. */
async function unless<Result>(codes: readonly string[], request: Promise<Result>): Promise<Result | null> {
  try {
    return await request;
  } catch (error) {
    if (SynodError.is(error) && codes.includes(error.code)) return null;
    throw error;
  }
}

/** Opens a stream of Server-Sent Events, and writes a key that it watches. */
export async function checkStream(session: DoctorSession, lease: string): Promise<Finding> {
  const key = `${session.id}-watched`;
  const limitMs = Math.ceil(session.within(streamMs));
  const closing = new AbortController();
  const timer = setTimeout(() => closing.abort(), limitMs);
  const stop = (): void => closing.abort();
  session.signal.addEventListener("abort", stop);
  let writtenAt: number | null = null;
  try {
    const response = await session.transport.open(`/watch?key=${key}`, { signal: closing.signal });
    if (!response.ok) await session.transport.jsonIn(response);
    let text = "";
    for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      text += chunk;
      if (writtenAt === null && text.includes("event: ready")) {
        writtenAt = performance.now();
        await session.send("PUT", `/kv/${key}?lease=${lease}`, "changed");
      } else if (writtenAt !== null && text.includes("event: changes")) {
        return ok(`an event arrived ${milliseconds(performance.now() - writtenAt)} after its write was sent`);
      }
    }
  } catch (error) {
    if (SynodError.is(error)) throw error;
  } finally {
    clearTimeout(timer);
    session.signal.removeEventListener("abort", stop);
  }
  const missing = writtenAt === null ? "its first event" : "the event of a write";
  return failed(
    closing.signal.aborted
      ? `a stream did not deliver ${missing} within ${seconds(limitMs)}`
      : `a stream ended before ${missing}`,
    "Check that no proxy between this machine and Synod buffers or cuts responses of the type text/event-stream.",
  );
}
