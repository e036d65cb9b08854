/**
 * One life of a simulated replica: the executor that the Durable Object runs, on a simulated platform. What leaves the
 * object waits until the rows are confirmed; writes may fail in the middle, and the object may die between any two effects.
 */
import type { PlacementRule } from "../../../src/replica/leader-placement.ts";
import type { Trimming } from "../../../src/replica/start.ts";
import type { ExpiryGuard } from "../../../src/store/command.ts";
import { Store } from "../../../src/store/store.ts";
import type { StoreLimits } from "../../../src/store/store-limits.ts";
import { decodePeerReply } from "../../../src/wire/peer-codec.ts";
import { ReplicaExecutor } from "../../../workers/objects/replica-executor.ts";
import type { ReplicaPlatform } from "../../../workers/objects/replica-executor.ts";
import type { Clock } from "../clocks.ts";
import { refuseForeign } from "../versions.ts";
import type { Dialect } from "../versions.ts";
import type { World } from "../world.ts";
import { OutputGate } from "./output-gate.ts";
import { WriteFailed } from "./sim-sql.ts";
import type { SimSql } from "./sim-sql.ts";
import { Witness } from "./witness.ts";

/** How an instance's calls reach others; `answer` is called with null when the call fails. */
export type Wire = (from: string, to: string, message: string, answer: (reply: string | null) => void) => void;

export interface Wires {
  readonly acceptor: Wire;
  readonly peer: Wire;
}

/** What simulations make happen sooner than it would. */
export interface Tuning {
  readonly limits?: Partial<StoreLimits>;
  readonly trimming?: Trimming;
  readonly expiryGuard?: ExpiryGuard;
  /** Absent: leadership stays where it is. */
  readonly placement?: PlacementRule;
}

export interface Surroundings {
  readonly world: World;
  readonly region: string;
  readonly regions: readonly string[];
  readonly clock: Clock;
  readonly dialect: Dialect;
  readonly wires: Wires;
  readonly tuning: Tuning;
  readonly confirmMs: number;
  /** Drawn once a turn: whether it dies in this one. */
  dies(): boolean;
  died(): void;
  /** Drawn once a transaction: after how many statements it fails; null: it does not. */
  failsAfter(): number | null;
  setAlarm(at: number): void;
  committed(instance: ReplicaInstance): void;
}

type Answer = (reply: string | null) => void;

/** A store is quiet after so long here: somebody always writes. */
const restMs = 15;

export class ReplicaInstance {
  readonly sql: SimSql;
  readonly #around: Surroundings;
  readonly #gate: OutputGate;
  readonly #executor: ReplicaExecutor;
  /** What the rows say as long as nothing has begun the replica. */
  #asleep: Store | null = null;
  #alive = true;
  #zombie: (() => void) | null = null;
  /** Requests that were let in and have not been answered. */
  readonly #open = new Set<Answer>();
  /** What the turn under way wants to leave the object. */
  #leaving: (() => void)[] = [];
  #wasLoading = false;
  #isInTurn = false;
  #durable = { state: -1, slot: 0 };
  readonly #witness = new Witness();

  constructor(sql: SimSql, around: Surroundings) {
    this.sql = sql;
    this.#around = around;
    this.#gate = new OutputGate(around.world, sql, around.confirmMs);
    this.#executor = new ReplicaExecutor(this.#platform());
  }

  #platform(): ReplicaPlatform {
    const { world, region, regions, clock, tuning } = this.#around;
    const { limits: storeLimits = {}, ...rules } = tuning;
    return {
      sql: this.sql,
      now: () => clock.now(),
      settings: ({ namespace }) => ({
        place: { cluster: "sim", namespace, region, acceptorRegions: regions, replicaRegions: regions },
        random: world.random,
        storeLimits,
        restMs,
        ...rules,
      }),
      isHere: (row) => {
        if (row.region === region) return true;
        world.count("copy-dropped", region);
        this.#asleep = null;
        return false;
      },
      // Checkers read the store between the turns, which can write buffered rows: the disk does not fail them.
      transaction: (work) => this.sql.transaction(work, this.#isInTurn ? this.#around.failsAfter() : null),
      after: (ms, then) => {
        let open = true;
        world.after(ms, () => {
          if (open) this.#turn(then);
        });
        return () => {
          open = false;
        };
      },
      call: (port, { region: to }, message, timeoutMs, answer) => {
        const heard = port === "acceptor" ? this.#witness.asks(message) : () => undefined;
        this.#leaving.push(() =>
          this.#call(port, to, message, timeoutMs, (reply) => {
            heard(reply);
            answer(reply);
          }),
        );
      },
      setAlarm: (at) =>
        this.#leaving.push(() => {
          if (this.#zombie === null) this.#around.setAlarm(at);
        }),
      onUndecodable: (why) => {
        refuseForeign(why);
        world.count("version-refused");
      },
      // Whatever it was, `#turn` hears of it.
      stop: () => undefined,
      othersReadRows: () => false,
      onStarted: () => {
        this.#asleep = null;
      },
      onStepped: ({ store }) => {
        if (this.#wasLoading && !store.loading) world.count("snapshot-loaded");
        this.#wasLoading = store.loading;
        if (this.#executor.running?.rows.hasBuffered === true) world.count("rows-held", region);
      },
    };
  }

  /** Whether the replica has started. Until then its rows may be a copy of another replica's, which it drops (L8). */
  get isStarted(): boolean {
    return this.#executor.running !== null;
  }

  get store(): Store {
    const running = this.#executor.running;
    if (running !== null) return running.store;
    this.#asleep ??= new Store(this.sql, { limits: this.#around.tuning.limits ?? {} });
    return this.#asleep;
  }

  /** Requests that were let in and have not been answered. */
  get owes(): number {
    return this.#open.size;
  }

  /** Writes wait for their confirmation. */
  get holds(): boolean {
    return this.#gate.holds;
  }

  /** How far its rows say that it has come. */
  get durableSlot(): number {
    const { state } = this.sql;
    if (this.#durable.state !== state) {
      const [table] = this.sql.all("SELECT name FROM sqlite_master WHERE type = 'table' AND name = 'batches'");
      const [newest] = table === undefined ? [] : this.sql.all("SELECT max(slot) AS slot FROM batches");
      this.#durable = { state, slot: Number(newest?.["slot"] ?? 0) };
    }
    return this.#durable.slot;
  }

  /** Its rows, with all that it wrote. */
  confirmedCopy(): SimSql {
    this.#gate.confirm();
    return this.sql.copy();
  }

  /** It was replaced: it goes on, but can confirm no write. @param ended called when it is over. */
  becomeZombie(ended: () => void): void {
    this.#zombie = ended;
  }

  /** It stops here: whoever waits for it hears nothing, or an error. */
  end(): void {
    if (!this.#alive) return;
    this.#alive = false;
    this.#gate.lose();
    this.#zombie?.();
    const abandoned = [...this.#open];
    this.#open.clear();
    for (const answer of abandoned) answer(null);
  }

  // --- what comes in ---

  client(message: string, answer: Answer): void {
    const { dialect } = this.#around;
    this.#hear(answer, (reply) =>
      this.#executor.client(this.#address, dialect.hear(message), (text) => reply(() => text())),
    );
  }

  peer(message: string, answer: Answer): void {
    const { dialect } = this.#around;
    this.#hear(answer, (reply) =>
      this.#executor.peer(this.#address, dialect.hear(message), (text) => reply(() => text)),
    );
  }

  alarm(): void {
    this.#turn(() => {
      this.#executor.alarm(null);
    });
  }

  get #address() {
    return { namespace: "default", region: this.#around.region };
  }

  #hear(answer: Answer, take: (reply: (text: () => string) => void) => void): void {
    if (!this.#alive) return answer(null);
    this.#open.add(answer);
    const reply = (text: () => string): void => {
      this.#leaving.push(() => {
        if (this.#open.delete(answer)) answer(this.#around.dialect.speak(text()));
      });
    };
    this.#turn(() => {
      try {
        take(reply);
      } catch (error) {
        if (!(error instanceof Error) || !error.message.startsWith("not understood")) throw error;
        this.#leaving.push(() => {
          if (this.#open.delete(answer)) answer(null);
        });
      }
    });
  }

  /** The object does something: what it wants to leave does so once the rows are confirmed, unless it dies before. */
  #turn(work: () => void): void {
    if (!this.#alive) return;
    const { world } = this.#around;
    const before = this.#zombie === null ? 0 : this.sql.changes;
    if (this.#zombie === null) this.#gate.begin();
    this.#leaving = [];
    this.#isInTurn = true;
    try {
      work();
    } catch (error) {
      if (!(error instanceof WriteFailed)) throw error;
      return this.#around.died();
    } finally {
      this.#isInTurn = false;
    }
    const leaving = this.#leaving;
    if (this.#zombie !== null) return this.#leaveAsZombie(before, leaving);
    // Death comes before the commit, or after it and after some of the effects.
    const lastBreath = this.#around.dies() ? Math.floor(world.between(-1, leaving.length + 1)) : Infinity;
    if (lastBreath < 0) return this.#around.died();
    this.#gate.end(() => {
      if (!this.#alive) return;
      this.#around.committed(this);
      for (const leave of leaving.slice(0, lastBreath)) leave();
      if (lastBreath <= leaving.length && this.#alive) this.#around.died();
    });
  }

  /** The platform holds back what rests on a write that it cannot confirm, and ends the object. */
  #leaveAsZombie(before: number, leaving: readonly (() => void)[]): void {
    const { world, region } = this.#around;
    if (this.sql.changes > before) {
      world.count("zombie-stopped", region);
      return this.end();
    }
    if (leaving.length > 0) world.count("zombie-answered", region);
    for (const leave of leaving) leave();
  }

  #call(port: "acceptor" | "peer", to: string, message: string, timeoutMs: number, answer: Answer): void {
    const { world, region, wires, dialect, tuning } = this.#around;
    let open = true;
    const end = (reply: string | null): void => {
      if (!open) return;
      open = false;
      const text = reply === null ? null : dialect.hear(reply);
      if (tuning.placement !== undefined && port === "peer" && text !== null && namesHeir(text, region))
        world.count("heir-named", region);
      this.#turn(() => answer(text));
    };
    world.after(timeoutMs, () => end(null));
    wires[port](region, to, dialect.speak(message), end);
  }
}

function namesHeir(text: string, region: string): boolean {
  const decoded = decodePeerReply(text);
  return decoded.ok && decoded.body.type === "results" && decoded.body.leader === region;
}
