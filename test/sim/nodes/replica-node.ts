/**
 * A simulated replica: one object and its successive instances, which can overlap for a while. The rows and the alarm
 * outlive the instances.
 */
import { encodeClientRequest, decodeClientReply } from "../../../src/wire/client-codec.ts";
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { Clock } from "../clocks.ts";
import { Disk } from "../disk.ts";
import { WireVersion, understood } from "../versions.ts";
import type { Swarm } from "../swarm.ts";
import type { OnAlive } from "../../../workers/adapters/port.ts";
import { ReplicaExecutor } from "../../../workers/objects/replica/replica-executor.ts";
import type { World } from "../world.ts";
import { Hang } from "./hang.ts";
import { ReplicaInstance, type ReplicaEnvironment, type Tuning, type Wires } from "./replica-instance.ts";
import { SimAlarm } from "./sim-alarm.ts";
import { SimSql } from "./sim-sql.ts";

/** One handled event, as the checkers see it. */
export interface ReplicaStepRecord {
  readonly replica: ReplicaNode;
  readonly instance: ReplicaInstance;
}

export class ReplicaNode {
  readonly region: string;
  readonly clock: Clock;
  readonly wireVersion = new WireVersion();
  readonly disk: Disk;
  readonly alarm: SimAlarm;
  readonly hang: Hang;
  readonly #world: World;
  readonly #surroundings: ReplicaEnvironment;
  #instance: ReplicaInstance;
  #zombies: ReplicaInstance[] = [];
  #backup: SimSql | null = null;
  up = true;
  /** How often the rows were lost or replaced. */
  rowsReplaced = 0;
  overloaded = false;
  /** Chance of a crash in a step. The run sets it. */
  crashChance = 0;
  /** The replica crashes whenever it has stored a part of a snapshot. */
  crashesInLoads = false;
  /** Added to the size of the database. It stands for data that no simulated client uses. */
  extraBytes = 0;
  /** The code that runs from the next start on. A test may set that of a release. */
  executorClass = ReplicaExecutor;

  constructor(
    world: World,
    region: string,
    { namespace = "default", regions, lists = [regions], confirmMs, clampsClocks = false }: Swarm,
    wires: Wires,
    tuning: Tuning,
    watch: (turn: ReplicaStepRecord) => void,
  ) {
    this.#world = world;
    this.region = region;
    this.clock = new Clock(world);
    this.disk = new Disk(world);
    this.hang = new Hang(world);
    this.alarm = new SimAlarm(world, this.clock, (isRetry, succeeded) => this.#instance.alarm(isRetry, succeeded));
    this.#surroundings = {
      world,
      namespace,
      region,
      lists,
      clock: this.clock,
      wireVersion: this.wireVersion,
      wires,
      tuning,
      confirmMs,
      disk: this.disk,
      hang: this.hang,
      clampsClock: clampsClocks,
      newExecutor: (platform) => new this.executorClass(platform),
      dies: () => world.chance(this.crashChance),
      died: () => this.restart(),
      setAlarm: (at) => this.alarm.set(at),
      extraBytes: () => this.extraBytes,
      committed: (instance) => {
        watch({ replica: this, instance });
        if (this.crashesInLoads && instance.store.loading) world.after(0, () => this.restart());
      },
    };
    this.#instance = this.#start(new SimSql());
  }

  #start(sql: SimSql): ReplicaInstance {
    return new ReplicaInstance(sql, this.#surroundings);
  }

  /** The number of requests that were received and not yet answered. */
  get owes(): number {
    return this.#instance.owes;
  }

  get sql(): SimSql {
    return this.#instance.sql;
  }

  get isIdle(): boolean {
    return this.#instance.isIdle;
  }

  get store() {
    return this.#instance.store;
  }

  /** Evicts or kills the object. Its memory is lost, and committed rows remain. */
  restart(): void {
    this.#world.count("replica-restart", this.region);
    const old = this.#instance;
    old.end();
    this.#instance = this.#start(old.sql);
  }

  /** Starts a new instance. The old one (a "zombie") keeps running with its memory and a copy of the rows. */
  replace(lifeMs: number): void {
    // With unconfirmed writes, the old instance could never reply again. That equals a restart.
    if (this.#instance.holds) return this.restart();
    this.#world.count("replica-zombie", this.region);
    const old = this.#instance;
    const successor = new SimSql();
    old.sql.leaveTo(successor);
    this.#instance = this.#start(successor);
    old.becomeZombie(() => {
      this.#zombies = this.#zombies.filter((other) => other !== old);
    });
    this.#zombies.push(old);
    this.#world.after(lifeMs, () => old.end());
  }

  // --- data loss: harmless for a minority of replicas, because their state follows from the log ---

  /** Deletes all rows. The replica restarts empty. */
  wipe(): void {
    this.alarm.delete();
    this.#replaceRows("wiped", (sql) => sql.wipe());
  }

  backUp(): void {
    this.#backup = this.#instance.confirmedCopy();
  }

  restore(): void {
    const backup = this.#backup;
    this.#backup = null;
    if (backup !== null) this.#replaceRows("restored", (sql) => sql.become(backup));
  }

  becomeCopyOf(other: ReplicaNode): void {
    this.#replaceRows("copied", (sql) => sql.become(other.#instance.confirmedCopy()));
  }

  #replaceRows(how: string, replace: (sql: SimSql) => void): void {
    this.#world.count(`replica-${how}`, this.region);
    this.rowsReplaced += 1;
    for (const zombie of this.#zombies) zombie.end();
    const old = this.#instance;
    old.end();
    replace(old.sql);
    this.#instance = this.#start(old.sql);
  }

  // --- calls ---

  /** The message and the answer are text, each in its sender's version. */
  fromClient(message: string, answer: (reply: string | null) => void, onAlive?: OnAlive): void {
    this.#admit(answer)?.client(message, answer, onAlive);
  }

  fromPeer(message: string, answer: (reply: string | null) => void): void {
    this.#admit(answer)?.peer(message, answer);
  }

  /** Calls the replica directly, without a gateway or the network. */
  ask(request: ClientRequest, answer: (reply: ClientReply | null) => void): void {
    this.fromClient(this.wireVersion.speak(encodeClientRequest(request)), (text) => {
      answer(text === null ? null : understood(decodeClientReply(this.wireVersion.hear(text))));
    });
  }

  #admit(answer: (reply: null) => void): ReplicaInstance | null {
    if (this.up && !(this.overloaded && this.#world.chance(0.8)))
      return this.#zombies.length > 0 && this.#world.chance(0.5) ? this.#world.pick(this.#zombies) : this.#instance;
    if (this.up) this.#world.count("overloaded");
    answer(null);
    return null;
  }

  /** Stops or starts the replica. */
  setUp(up: boolean): void {
    if (this.up === up) return;
    this.up = up;
    this.alarm.setUp(up);
    for (const zombie of this.#zombies) zombie.end();
    if (up) this.restart();
    else this.#instance.end();
  }
}
