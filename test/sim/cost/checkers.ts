/** The metered Checkers and standbys of the namespace `default`. Every target of a health check answers. */
import { objectName, type ObjectAddress, type Transport } from "../../../workers/adapters/port.ts";
import type { RequestContext } from "../../../workers/context.ts";
import type { Cluster } from "../cluster.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { CheckerNode } from "../services/checker-node.ts";
import type { Meter, MeteredObject } from "./meter.ts";

/** Adds the calls that the simulated gateway lacks to a context of this region. */
type Complete = (region: string, context: RequestContext) => RequestContext;

export class Checkers {
  readonly #cluster: Cluster;
  readonly #meter: Meter;
  readonly #complete: Complete;
  readonly #nodes = new Map<string, CheckerNode>();

  constructor(cluster: Cluster, meter: Meter, complete: Complete) {
    this.#cluster = cluster;
    this.#meter = meter;
    this.#complete = complete;
  }

  /** @param context the caller's. Its timers do not fire after the caller has ended. */
  async call(
    from: string,
    context: RequestContext,
    port: "checker" | "checker-status",
    address: ObjectAddress,
    payload: string,
  ): Promise<string> {
    const { network } = this.#cluster;
    const checker = this.#nodes.get(objectName(address)) ?? this.#create(address);
    return new Promise((resolve) => {
      const reply = (text: string): void =>
        network.carry(address.region, from, () => context.after(0, () => resolve(text)));
      network.carry(from, address.region, () => {
        const answer = this.#meter.object(checker).callUntil(reply);
        if (port === "checker") checker.arm(payload, () => answer("{}"));
        else checker.status(answer);
      });
    });
  }

  #create(address: ObjectAddress): CheckerNode {
    const meter = this.#meter;
    const checker: CheckerNode = new CheckerNode(address, {
      world: meter.world,
      isolate: this.#cluster.newGateway(address.region),
      targets: () => "answers",
      contextOf: (isolate) => keepingAwake(meter.object(checker), this.#contextOf(isolate)),
      onAlarm: (event) => {
        if (event === "rings") meter.object(checker).call();
        else meter.alarmWrites += 1;
      },
    });
    // A clamped timer that was cancelled would still count as awake time.
    checker.isClamped = false;
    this.#nodes.set(objectName(address), checker);
    return checker;
  }

  /** A context that is valid until the isolate restarts. */
  #contextOf(isolate: GatewayNode): RequestContext {
    const found: RequestContext[] = [];
    isolate.serve(
      async (context) => new Promise(() => void found.push(context)),
      () => undefined,
    );
    const [context] = found;
    if (context === undefined) throw new Error("an isolate starts its work at once");
    return this.#complete(isolate.region, { ...context, wakesObjects: false });
  }
}

/** The timers and calls of the returned context keep the object awake. */
function keepingAwake(object: MeteredObject, context: RequestContext): RequestContext {
  const call: Transport["call"] = async (...message) => context.transport.call(...message).finally(object.begin());
  const after: RequestContext["after"] = (ms, then) => {
    const end = object.begin();
    const cancel = context.after(ms, () => {
      end();
      then();
    });
    return () => {
      end();
      cancel();
    };
  };
  return { ...context, transport: { call }, after };
}
