/** Finds the library's public methods on its real objects, and says why some of them have no row in the table. */
import * as mainModule from "../../../src/client/index.ts";
import * as timeModule from "../../../src/client/time.ts";
import type { Scene } from "./call.ts";
import { settingOf } from "./cell.ts";
import { Stage } from "./stage.ts";
import * as given from "./subjects.ts";
import { currentLibrary } from "./table.ts";

/** The methods without a row, by their reason. */
export const withoutRow: Readonly<Record<string, readonly string[]>> = {
  "sends no request": [
    ...["synod.queue", "synod.schedule", "synod.workflow", "synod.run", "synod.service", "service.avoid"],
    ...["main.Synod", "main.SynodError", "main.json", "job.toJSON", "run.toJSON"],
    ...["time.HybridClock", "time.compareStamps", "time.usualPlatform", "time.regionsAt"],
    ...["time.receiptHash", "time.receiptKey", "time.receiptKeys", "time.verifyChain"],
    ...["clock.close", "clock.stop", "clock.asyncDispose", "watch.return", "watch.asyncDispose", "watch.asyncIterator"],
  ],
  "is the ending `close` of each row": ["synod.close", "pipeline.close"],
  "only calls `release`": ["lock.asyncDispose", "lease.asyncDispose", "registration.asyncDispose"],
  "the row of the method that returns the stream calls it": ["watch.next", "stream.next", "watch.firstArrival"],
  "the commit of `synod.transact` sends it": [
    "transaction.put",
    "transaction.add",
    "transaction.delete",
    "transaction.commit",
  ],
  "the worker's report sends it": ["job.withResult", "job.keepResult", "job.snooze"],
  "returns at once, and `clock.waitUntilAfter` shows the rounds in the background": [
    "clock.start",
    "clock.now",
    "clock.before",
    "clock.after",
  ],
  "asks any time server without a client, and `test/sim/time` loses and delays its requests": [
    "time.SynodClock",
    "time.httpTimeSource",
  ],
  "Synod calls it, and `test/sim/library` runs it under faults": ["main.serve"],
};

/** One of each kind of object that has methods, by the name that the titles of the rows use. */
async function objectsIn(scene: Scene): Promise<Readonly<Record<string, object>>> {
  const { synod, name } = scene;
  const { worker, job } = await given.busyWorker(scene);
  const transactions: object[] = [];
  await synod.transact((transaction) => void transactions.push(transaction));

  return {
    main: mainModule,
    time: timeModule,
    synod,
    store: job.store,
    transaction: transactions[0] ?? {},
    watch: synod.watch({ key: name }),
    stream: synod.pages(name),
    lock: await given.lock(scene),
    seat: await given.seat(scene),
    lease: await given.lease(scene),
    registration: await given.registration(scene),
    service: synod.service(name),
    queue: synod.queue(name),
    schedule: synod.schedule(name),
    workflow: synod.workflow(name),
    run: await given.run(scene),
    worker,
    job,
    clock: await given.clock(scene),
    pipeline: scene.pipeline(),
  };
}

interface Member {
  readonly name: string;
  /** Undefined for a getter or a field. */
  readonly method: unknown;
}

function membersOf(object: object | null): readonly Member[] {
  if (object === null || object === Object.prototype) return [];

  const own = Reflect.ownKeys(object).map((key) => {
    const value: unknown = Object.getOwnPropertyDescriptor(object, key)?.value;
    const name = typeof key === "string" ? key : String(key.description).replace(/^(Symbol|nodejs)\./, "");
    return { name, method: typeof value === "function" ? value : undefined };
  });
  return [
    ...own.filter(({ name }) => name !== "constructor"),
    ...membersOf(Object.getPrototypeOf(object) as object | null),
  ];
}

export interface Names {
  /** Such as `synod.put`. An inherited method, such as `lock.put`, counts only for the first object that has it. */
  readonly methods: readonly string[];
  /** Also the inherited methods, the getters and the fields. */
  readonly members: readonly string[];
}

export async function publicNames(): Promise<Names> {
  const stage = new Stage();
  const program = stage.start("inspected");
  const objects = await stage.play(async () =>
    program.process.enter(async () => objectsIn(settingOf(stage, currentLibrary, program, false).scene)),
  );

  const methods = new Map<unknown, string>();
  const members: string[] = [];
  for (const [kind, object] of Object.entries(objects)) {
    for (const { name, method } of membersOf(object)) {
      members.push(`${kind}.${name}`);
      if (method !== undefined && !methods.has(method)) methods.set(method, `${kind}.${name}`);
    }
  }
  return { methods: [...methods.values()], members };
}
