/**
 * Limits the unanswered calls of one object to each other object. A target that hangs accepts messages without
 * answering, and the messages stay in this process's memory. Above the limit, calls to that target fail at once until
 * it answers. Each target is counted separately, because other objects of its region may be healthy. Each caller has
 * its own limits, because the calls of an object that was reset never end. A target that recovers handles every
 * accepted message, each with a commit of its own. So only few messages are sent to a silent target.
 */
import { limits } from "../../src/support/limits.ts";
import { unshared, type MemoryShare } from "../../src/support/memory/memory-budget.ts";
import { objectName, type ObjectAddress, type Port } from "./port.ts";
import type { After } from "./timers.ts";

interface TargetCalls {
  bytes: number;
  /** The part of `bytes` that belongs to calls which have timed out. */
  lateBytes: number;
  calls: number;
  /** How many of `calls` have timed out. */
  lateCalls: number;
  /** When the last call was sent, in ms. */
  sentAt: number;
}

export class Unanswered {
  readonly #targets = new Map<string, TargetCalls>();
  readonly #memory: MemoryShare;
  readonly #after: After;
  #bytes = 0;

  constructor(after: After, memory: MemoryShare = unshared) {
    this.#after = after;
    this.#memory = memory;
  }

  /**
   * @param size the memory of the message, in bytes.
   * @returns null when the call fails or times out, and at once when too much is unanswered.
   */
  async call(
    port: Port,
    address: ObjectAddress,
    size: number,
    timeoutMs: number,
    call: () => Promise<string>,
  ): Promise<string | null> {
    const name = `${port} ${objectName(address)}`;
    const target = this.#targets.get(name) ?? { bytes: 0, lateBytes: 0, calls: 0, lateCalls: 0, sentAt: 0 };
    if (isOverdue(target)) return null;
    if (this.#memory.isExceeded("calls") && isBehind(target)) return null;
    const now = Date.now();
    if (isSilent(target) && Math.abs(now - target.sentAt) < limits.log.silentCallGapMs) return null;
    this.#targets.set(name, target);
    this.#add(target, size);
    target.calls += 1;
    target.sentAt = now;
    let isLate = false;
    return new Promise((resolve) => {
      const cancel = this.#after(timeoutMs, () => {
        isLate = true;
        target.lateBytes += size;
        target.lateCalls += 1;
        resolve(null);
      });
      const ended = (answer: string | null): void => {
        cancel();
        this.#add(target, -size);
        target.calls -= 1;
        if (isLate) {
          target.lateBytes -= size;
          target.lateCalls -= 1;
        }
        resolve(answer);
      };
      call().then(ended, () => ended(null));
    });
  }

  #add(target: TargetCalls, size: number): void {
    target.bytes += size;
    this.#bytes += size;
    this.#memory.hold("calls", this.#bytes);
  }
}

/** Whether a target is slow. Only such a target is refused calls when memory is short: other responses free memory. */
const isBehind = ({ bytes, lateCalls }: TargetCalls): boolean =>
  bytes > (lateCalls > 0 ? limits.memory.reservedCallBytes : limits.log.slotsInFlight * limits.log.batchBytes);

const isOverdue = ({ bytes, lateBytes, calls }: TargetCalls): boolean =>
  bytes > limits.log.unansweredBytes ||
  lateBytes > limits.log.unansweredLateBytes ||
  calls > limits.log.unansweredCalls;

const isSilent = ({ lateCalls }: TargetCalls): boolean => lateCalls >= limits.log.unansweredLateCalls;
