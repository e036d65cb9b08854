/** The steps of which scenarios consist. Each step runs under load, and checks what must hold after it. */
import { limits } from "../../../src/support/limits.ts";
import { version as currentVersion } from "../../../src/support/version.ts";
import { listIn, memberOf, numberIn, textIn, type Json } from "../recorded/json.ts";
import { retention, type Builds, type Version } from "./builds.ts";
import { Caller, expectStatus, isFinal, Violation } from "./caller.ts";
import { leaveCleanUps, triesAllItems } from "./clean-ups.ts";
import { decisions } from "./decisions.ts";
import { Deployment, regions, type Region } from "./deployment.ts";
import { reports } from "./instruments.ts";
import { startJobs } from "./jobs.ts";
import { Keys } from "./keys.ts";
import { Load } from "./load.ts";
import { startLocks } from "./locks.ts";
import { startRuns } from "./runs.ts";
import { services } from "./services.ts";

export interface Scenario {
  readonly name: string;
  /** The version of all regions at the start. */
  readonly from: Version;
  readonly steps: (operator: Operator) => Promise<void>;
}

const newerFormat = /the store has storage format \d+, written by Synod/;

export class Operator {
  readonly #deployment: Deployment;
  readonly #caller: Caller;
  readonly #load: Load;
  readonly #keys: Keys;
  readonly #note: (step: string) => void;
  #hasJobs = false;
  #onlyRegisters = false;

  /** Runs a scenario, and compares all data at its end. @returns a summary. @throws {Violation} */
  static async play(builds: Builds, { from, steps }: Scenario, note: (step: string) => void): Promise<string> {
    const deployment = await Deployment.start(builds, from);
    const controller = new AbortController();
    try {
      const operator = new Operator(deployment, controller, note);
      operator.#load.add(await startLocks(operator.#caller));
      operator.#load.add(operator.#keys);
      operator.#load.add(decisions(operator.#caller));
      operator.#load.add(services(operator.#caller, () => operator.#onlyRegisters));
      await operator.#continue();
      await steps(operator);
      return await operator.#audit();
    } catch (error) {
      for (const line of [...new Set(deployment.log)].slice(-10)) note(line.slice(0, 1000));
      throw error;
    } finally {
      controller.abort();
      await deployment.stop();
    }
  }

  private constructor(deployment: Deployment, controller: AbortController, note: (step: string) => void) {
    this.#deployment = deployment;
    this.#caller = new Caller(deployment, controller.signal);
    this.#load = new Load(this.#caller, controller);
    this.#keys = new Keys(this.#caller, deployment);
    this.#note = note;
  }

  /** The regions, with the leader's first. */
  async leaderFirst(): Promise<readonly [Region, Region, Region]> {
    const leader = await this.#caller.until("a region leads", async () => {
      const named = memberOf(await this.#status(), "leader");
      return regions.find((region) => region === named) ?? false;
    });
    const [second = leader, third = leader] = regions.filter((region) => region !== leader);
    return [leader, second, third];
  }

  /** Replaces the process of a region, and expects nothing of it. */
  async start(region: Region, version: Version): Promise<void> {
    this.#note(`${region} starts ${version}`);
    await this.#deployment.run(region, version);
  }

  /** Replaces the processes one after the other. Each replica must answer, and all clients must go on. */
  async deploy(version: Version, ...targets: readonly Region[]): Promise<void> {
    for (const region of targets) {
      await this.start(region, version);
      await this.expectAnswers(region);
    }
  }

  async expectAnswers(...targets: readonly Region[]): Promise<void> {
    for (const region of targets) await this.#keys.readAt(region, "/kv?limit=1");
    await this.#continue();
  }

  /** Waits for a number of responses to the clients, whether they succeed or not. */
  async letClientsTry(): Promise<void> {
    const { responses, failures } = this.#caller;
    await this.#caller.until("the clients get responses", () => this.#caller.responses >= responses + 500);
    this.#note(`${this.#caller.failures - failures} requests have failed`);
  }

  /** During `steps`, the client of services only registers new instances. None of them may be lost. */
  async withoutLookups(steps: () => Promise<void>): Promise<void> {
    await this.#load.paused(async () => {
      this.#onlyRegisters = true;
    });
    await steps();
    this.#onlyRegisters = false;
    await this.#continue();
  }

  async kill(region: Region): Promise<void> {
    this.#note(`${region} is killed`);
    await this.#deployment.kill(region);
    await this.#continue();
  }

  /** Waits until each replica has applied the current semantics, which raises the format of its store. */
  async expectNewSemantics(): Promise<void> {
    let orders = 0;
    await this.#caller.until("a clean-up tries all items", async () =>
      triesAllItems(this.#caller, `order-${(orders += 1)}`),
    );
    await this.expectAnswers(...regions);
  }

  /** @returns what checks that these clean-ups end rightly under the new semantics. */
  async leaveCleanUps(): Promise<() => Promise<void>> {
    return leaveCleanUps(this.#caller);
  }

  /** While a region runs the last release, all regions must follow its rules (SPEC L4). */
  async expectOldSemantics(): Promise<void> {
    if (await triesAllItems(this.#caller, "mixed")) throw new Violation("a mixed cluster follows the new semantics");
  }

  /** Starts a release on newer data. Its replica must refuse the data, and must answer no request. */
  async expectRefusedRollback(release: Version, ...targets: readonly Region[]): Promise<void> {
    const mark = this.#deployment.log.length;
    for (const region of targets) await this.start(region, release);
    if (targets.length === 1) await this.#continue();
    for (const region of targets) {
      await this.#caller.until(`${release} refuses the data in ${region}`, async () => {
        const replica = listIn(await this.#status(region), "replicas").find(
          (one) => memberOf(one, "region") === region,
        );
        for (const line of ["GET /kv/tied?consistency=local", "GET /kv/tied", "PUT /kv/probe"]) {
          const reply = await this.#caller.once(region, line);
          if (isFinal(reply) && targets.some((one) => one === reply.region)) {
            throw new Violation(`${release} in ${reply.region} answered ${line} from newer data: ${reply.status}`);
          }
        }
        const logged = this.#deployment.log.slice(mark).filter((line) => line.startsWith(region));
        return [JSON.stringify(replica), ...logged].some((text) => newerFormat.test(text));
      });
    }
  }

  /** The region runs a release again, after its acceptor has stored decisions in the current format. */
  async expectRefusingAcceptor(region: Region): Promise<void> {
    const cause = `the acceptor has storage format 10, written by Synod ${currentVersion}`;
    await this.#caller.until(`the acceptor in ${region} refuses its data`, async () => {
      const silent = listIn(memberOf(await this.#status(region), "set"), "silent");
      const hasLogged = this.#deployment.log.some((line) => line.startsWith(region) && line.includes(cause));
      return silent.includes(region) && hasLogged;
    });
  }

  async killDuringMigration(region: Region, statement: string): Promise<void> {
    this.#note(`${region} starts current, and is killed after ${statement}`);
    const mark = this.#deployment.log.length;
    // The process may stop before it has answered the launcher. Then the start fails with the kill.
    const started = this.#deployment.run(region, "current", statement).catch(() => undefined);
    await this.#printed(region, reports.stopped, mark);
    this.#deployment.interrupt(region);
    await started;
    await this.kill(region);
  }

  /**
   * Lets time pass and writes until the other regions have deleted the batches that `behind` lacks. Then it runs `start`,
   * and waits until `behind` loads a snapshot.
   */
  async forceSnapshot(behind: Region, start: () => Promise<void>): Promise<void> {
    await this.#continue();
    this.#note(`an hour passes, and the others delete the batches that ${behind} lacks`);
    const mark = this.#deployment.log.length;
    const writer = regions.find((region) => region !== behind) ?? behind;
    await this.#load.paused(async () => {
      const applied = async (): Promise<number> =>
        Math.max(...listIn(await this.#status(writer), "replicas").map((one) => numberIn(one, "applied")));
      // Acceptors delete their votes in steps. Until then, a replica can catch up from them.
      const wanted = (await applied()) + retention.keptSlots + limits.log.trimStep + 10;
      await this.#deployment.skip(limits.store.historyMs + 600_000);
      const operations = Array.from({ length: limits.requests.batchOperations }, () => ({
        put: { key: "filler", value: "" },
      }));
      const revision = (await this.#caller.send("GET /kv/none")).revision + retention.historyRevisions;
      while ((await this.#caller.send("GET /kv/none")).revision < revision) {
        expectStatus(await this.#caller.send("POST /batch", { operations }), "a batch", 200);
      }
      await this.#caller.until("the log has grown", async () => {
        const missing = wanted - (await applied());
        for (let n = 0; n < missing; n += 1) await this.#caller.once(writer, "PUT /kv/filler");
        return missing <= 0;
      });
    });
    await start();
    await this.#printed(behind, reports.snapshot, mark);
  }

  async #printed(region: Region, report: string, mark: number): Promise<void> {
    const line = `${region}: ${report}`;
    await this.#caller.until(`"${line}" is printed`, () => this.#deployment.log.includes(line, mark));
  }

  async #status(region?: Region, query = ""): Promise<Json> {
    const line = `GET /status${query}`;
    return this.#caller.until("/status answers", async () => {
      const reply = await (region === undefined ? this.#caller.send(line) : this.#caller.once(region, line));
      return reply.status === 200 && reply.json;
    });
  }

  /** A scenario whose release has no jobs gets them at its end. */
  async startJobs(): Promise<void> {
    if (this.#hasJobs) return;
    this.#hasJobs = true;
    this.#load.add(await startJobs(this.#caller));
    this.#load.add(await startRuns(this.#caller));
    await this.#continue();
  }

  async #continue(): Promise<void> {
    await this.#load.progress();
  }

  async #audit(): Promise<string> {
    if (regions.some((region) => this.#deployment.versionIn(region) !== "current")) {
      throw new Error("a scenario must end with the current version in all regions");
    }
    await this.startJobs();
    this.#note("all data is compared");
    return this.#load.paused(async () => {
      const summaries = await this.#load.audit();
      const replicas = await this.#caller.until("all replicas have applied the same", async () => {
        const found = listIn(await this.#status(undefined, "?digest=true"), "replicas");
        const slots = new Set(found.map((one) => numberIn(one, "applied")));
        return found.length === regions.length && slots.size === 1 && !slots.has(-1) && found;
      });
      const isWell = (replica: Json): boolean =>
        textIn(replica, "version") === currentVersion &&
        textIn(replica, "digest") === memberOf(replicas[0] ?? null, "digest") &&
        ["halted", "reloading", "disputed"].every((field) => memberOf(replica, field) === null) &&
        // No scenario leaves rows that only the comparison of digests could find.
        textIn(memberOf(replica, "lastReload"), "reason") !== "differs";
      if (!replicas.every(isWell)) throw new Violation(`the replicas report ${JSON.stringify(replicas)}`);
      const [stop] = this.#deployment.stops;
      if (stop !== undefined) throw new Violation(`an invariant of the current version broke: ${stop}`);
      return summaries.join(", ");
    });
  }
}
