/**
 * Keeps a replica within the platform's limits of one invocation (W2). An invocation begins with each call or alarm
 * that reaches the object. The platform attributes all further work to it, also work that began earlier. It limits:
 * - The hops of a chain of calls. Two objects that call each other in turn make one chain, whose 17th hop is refused.
 * - The outgoing calls and HTTP requests. An object that nobody calls stays in one invocation, and uses them up.
 * - The Workers that it may invoke. Each call of a job's handler invokes one, and one more if the handler calls Synod.
 *
 * Near a limit, outgoing calls wait for the next invocation. An alarm starts one if no call arrives. To the protocol
 * that is only a delay. Calls to acceptors never wait, because acceptors answer without a call.
 *
 * The platform does not reveal the length of a chain, so each message states it, as the "extra hops" beyond those of a
 * client's direct request. A client's write reaches a follower with 0, the leader with 1, and the leader's offer of the
 * chosen batch reaches a peer with 2. An alarm begins at 0 again. As the chain grows, the kinds of calls stop in turn:
 * offers at `offerHops`, pushed jobs at `pushHops`, and all others at `requestHops`. `limits.log` explains the margins.
 */
import type { PeerRequest } from "../../../src/replica/messages.ts";
import { limits } from "../../../src/support/limits.ts";

export interface InvocationPlatform {
  /** How many calls of objects, and how many HTTP requests, one invocation may make. */
  allowed(): { readonly calls: number; readonly fetches: number };
  after(ms: number, then: () => void): unknown;
  /** Sets the durable alarm to the present. */
  alarmNow(): void;
}

interface WaitingCall {
  readonly maySend: () => boolean;
  readonly send: () => void;
}

/**
 * The extra hops at which a message must wait. Offers of data (`learn`, `digest`) stop first, because the peer can also
 * request that data. Once the offers stop, nothing lengthens that peer's chain, so its requests need no alarm.
 */
const maxHopsOf = (type: PeerRequest["type"]): number =>
  type === "learn" || type === "digest" ? limits.log.offerHops : limits.log.requestHops;

/** The hops that a client's direct request has made when it reaches the replica. */
const clientRequestHops = 2;

export class Invocation {
  readonly #platform: InvocationPlatform;
  /** The extra hops of the call that began this invocation. Infinity once the platform has refused a call. */
  #extraHops = 0;

  // What this invocation has sent: calls of objects, and HTTP requests, of which some went to handlers of jobs.
  #calls = 0;
  #fetches = 0;
  #handlerCalls = 0;

  /** The calls that wait for the next invocation. */
  #waiting: WaitingCall[] = [];
  #hasAlarmTimer = false;

  constructor(platform: InvocationPlatform) {
    this.#platform = platform;
  }

  /**
   * Starts an invocation for an alarm or a client's call. However long a client's chain is, the replica still tries to
   * forward its request. If the platform refuses that call, `refused` handles it.
   */
  begin(extraHops = 0): void {
    this.#begin(Math.min(extraHops, limits.log.requestHops - 1));
  }

  /** Starts an invocation for another replica's call. */
  beginByPeer(extraHops: number): void {
    this.#begin(extraHops);
  }

  #begin(extraHops: number): void {
    this.#extraHops = extraHops;
    this.#calls = 0;
    this.#fetches = 0;
    this.#handlerCalls = 0;
    if (this.#waiting.length > 0) for (const call of this.#waiting.splice(0)) this.#sendOrWait(call);
  }

  /** The platform has refused a call, so the counts were too low. Further calls wait for the next invocation. */
  refused(): void {
    this.#extraHops = Infinity;
    this.#askForAlarmIfNeeded();
  }

  /** Counts a call of another object. The executor counts its calls to acceptors itself, because they never wait. */
  countCall(): void {
    this.#calls += 1;
    this.#askForAlarmIfNeeded();
  }

  /** Calls `send` now or in a later invocation, with the extra hops that the message must state. */
  callPeer(type: PeerRequest["type"], send: (extraHops: number) => void): void {
    this.#sendOrWait({
      maySend: () => this.#mayStart(maxHopsOf(type)),
      send: () => {
        this.countCall();
        send(this.#extraHops + 1);
      },
    });
  }

  /**
   * Resolves when this invocation may send one more HTTP request. The target may be a Worker that calls Synod and so
   * lengthens the chain. HTTP requests therefore have a lower limit of hops than requests to peers.
   */
  async fetchTurn(): Promise<void> {
    return new Promise((resolve) => {
      this.#sendOrWait({ maySend: () => this.#mayFetch(), send: () => this.#countAndFetch(resolve) });
    });
  }

  /**
   * Resolves when one call of a Worker with handlers may be sent. The call counts as an HTTP request, too.
   * @returns the whole length of the chain with that call, not only its extra hops. The handler's client states it.
   */
  async handlerTurn(): Promise<number> {
    return new Promise((resolve) => {
      this.#sendOrWait({
        maySend: () => this.#mayFetch() && this.#handlerCalls < limits.jobs.handlerCalls,
        send: () => {
          this.#handlerCalls += 1;
          // The next call of a handler would have to wait, so the next invocation is requested without a delay.
          if (this.#handlerCalls === limits.jobs.handlerCalls) this.#platform.alarmNow();
          this.#countAndFetch(() => resolve(clientRequestHops + this.#extraHops + 1));
        },
      });
    });
  }

  #mayFetch(): boolean {
    // One request is reserved for looking up the name of the data centre.
    return this.#mayStart(limits.log.pushHops) && this.#fetches < this.#platform.allowed().fetches - 1;
  }

  #countAndFetch(send: () => void): void {
    this.#fetches += 1;
    this.#askForAlarmIfNeeded();
    send();
  }

  /** Whether a call may be sent now. A quarter of the calls is kept for acceptors, so that begun work can end. */
  #mayStart(maxHops: number): boolean {
    return this.#extraHops < maxHops && this.#calls < 0.75 * this.#platform.allowed().calls;
  }

  #sendOrWait(call: WaitingCall): void {
    if (call.maySend()) return call.send();
    this.#waiting.push(call);
    this.#askForAlarmIfNeeded();
  }

  /** Whether a new invocation is needed: calls wait, the chain is too long, or half of an allowance is used. */
  #needsAlarm(): boolean {
    const { calls, fetches } = this.#platform.allowed();
    return (
      this.#waiting.length > 0 ||
      this.#extraHops === Infinity ||
      this.#calls >= calls / 2 ||
      this.#fetches >= fetches / 2
    );
  }

  /** Sets the alarm after a delay. An alarm is billed, and in a busy namespace a call usually arrives first. */
  #askForAlarmIfNeeded(): void {
    if (this.#hasAlarmTimer || !this.#needsAlarm()) return;
    this.#hasAlarmTimer = true;
    this.#platform.after(limits.log.newInvocationMs, () => {
      this.#hasAlarmTimer = false;
      if (this.#needsAlarm()) this.#platform.alarmNow();
    });
  }
}
