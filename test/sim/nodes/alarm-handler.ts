/** The alarm of a simulated acceptor: runs the production `BacklogWorker`, whose calls cross the simulated network. */
import { assert } from "../../../src/support/assert.ts";
import type { RequestContext } from "../../../workers/context.ts";
import type { AcceptorExecutor } from "../../../workers/objects/acceptor/acceptor-executor.ts";
import { BacklogWorker } from "../../../workers/objects/acceptor/backlog-worker.ts";
import type { GatewayNode } from "./gateway-node.ts";
import type { OutputGate } from "./output-gate.ts";
import type { SimAlarm } from "./sim-alarm.ts";

/** Belongs to one instance of the object. */
export class AlarmHandler {
  readonly worker: BacklogWorker;
  readonly #isolate: GatewayNode;
  readonly #gate: OutputGate;
  /** The platform runs one handler at a time. `next` is an alarm that has become due meanwhile. */
  #running: { readonly context: RequestContext; succeeded: () => void; next: (() => void) | null } | null = null;

  constructor(isolate: GatewayNode, alarm: SimAlarm, gate: OutputGate, executor: AcceptorExecutor) {
    this.#isolate = isolate;
    this.#gate = gate;
    this.worker = new BacklogWorker(
      {
        now: () => isolate.clock.now(),
        setAlarm: (at) => gate.pass(() => alarm.set(at)),
        contextOf: ({ namespace }) => {
          assert(this.#running !== null, "only the alarm makes calls");
          return {
            ...this.#running.context,
            namespace,
            address: (region) => ({ namespace, region }),
            coalesces: false,
            wakesObjects: false,
          };
        },
      },
      executor,
    );
  }

  ring(isRetry: boolean, succeeded: () => void): void {
    if (this.#running === null) this.#run(succeeded);
    else if (isRetry && this.#running.next === null) this.#running.succeeded = succeeded;
    else this.#running.next = succeeded;
  }

  #run(succeeded: () => void): void {
    this.#isolate.serve(
      async (context) => {
        this.#running = { context, succeeded, next: null };
        await this.worker.alarm();
      },
      (result) => {
        const ended = this.#running;
        this.#running = null;
        if (result?.type !== "answer" || ended === null) return;
        this.#gate.pass(ended.succeeded);
        if (ended.next !== null) this.#run(ended.next);
      },
    );
  }
}
