/**
 * Finds connections that have died without a sign, as after a lost NAT entry or a change of network (SPEC G53).
 *
 * Over HTTP/1.1, the end of an attempt closes its connection, so the retry gets a new one. Over HTTP/2, it ends only one
 * stream, and each retry takes the dead connection again. A timeout cannot tell that from a slow Synod. So the transport
 * names each request here, and an overdue response starts a separate test.
 */
import { connectionLimits as limits } from "../../../support/limits/connections.ts";
import { after } from "../../lifetime/limited.ts";
import { denoTester } from "./deno.ts";
import { nodeTester } from "./node.ts";
import type { Tester } from "./tester.ts";

/** When the sender of a request expects its response. */
export interface Expectation {
  /** The time in which the sender must have got past a dead connection, in ms. */
  readonly timeoutMs: number;
  /** How long Synod may hold the request on purpose, in ms. */
  readonly waitMs: number;
}

/** By origin, because all clients of a process share its connections. Null if the runtime needs no test. */
const testers = new Map<string, Tester | null>();

/** @returns null if the connections to this address need no test, or cannot get one. */
export function testerFor(url: URL, hasOwnFetch: boolean): Tester | null {
  // No runtime speaks HTTP/2 without TLS.
  if (url.protocol !== "https:") return null;
  const isDeno = "Deno" in globalThis;
  // Deno's test is a request, which must not take a way that the program's own `fetch` avoids.
  if (isDeno && hasOwnFetch) return null;

  if (!testers.has(url.origin)) testers.set(url.origin, isDeno ? denoTester(url) : nodeTester(url));
  return testers.get(url.origin) ?? null;
}

/**
 * Starts a test if a response is overdue. A request that is aborted earlier starts one too, because a program whose
 * signals are shorter than a step would otherwise never leave the connection.
 * @param isAbandoned whether an abort has ended the request, and the client may still send others.
 */
export async function expectResponse(
  tester: Tester,
  response: Promise<Response>,
  { timeoutMs, waitMs }: Expectation,
  isAbandoned: () => boolean,
): Promise<Response> {
  const stepMs = Math.min(limits.stepShare * timeoutMs, limits.longestStepMs);
  let isTested = false;
  const cancel = after(waitMs + tester.overdueSteps * stepMs, () => {
    isTested = true;
    tester.test(stepMs);
  });

  const { init } = tester;
  try {
    const received = await response;
    tester.noteResponse?.(init);
    return received;
  } catch (error) {
    // Nobody waits for this request any more, so its test need not hurry.
    if (!isTested && waitMs === 0 && isAbandoned()) tester.test(limits.longestStepMs);
    throw error;
  } finally {
    cancel();
  }
}
