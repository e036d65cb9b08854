/** A returning replica loads a long snapshot while calls fail, history expires, or the replica crashes. */
import { expect, it, onTestFinished } from "vitest";
import type { PeerRequest } from "../../../src/replica/messages.ts";
import { decodePeerRequest } from "../../../src/wire/peer-codec.ts";
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import { lower } from "../../support/lower-limits.ts";
import { World } from "../world.ts";
import { Stage } from "./stage.ts";

/** What happens to a call of the returning replica. A number delays the answer by that many ms. */
type Fate = "request-lost" | "reply-lost" | number;

const limits = { historyMs: 500, historyRevisions: 5, keptSlots: 5, snapshotPageRows: 3 };

/** The leader is in wnam. The replica in weur has missed so many writes that it needs a snapshot. */
class Return {
  readonly stage: Stage;
  /** The requests for pages that have reached a peer. */
  readonly pages: { readonly to: string; readonly isFirst: boolean }[] = [];

  constructor() {
    for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
    this.stage = new Stage(new World(1), { trimming: { keptSlots: 5, step: 5 }, limits });
  }

  get starts(): number {
    return this.pages.filter(({ isFirst }) => isFirst).length;
  }

  async write(keys: number): Promise<void> {
    for (let at = 0; at < keys; at += 1) {
      await this.stage.call({ method: "PUT", path: `/kv/${at}`, body: {} }, "wnam");
      await this.stage.pass(1_000);
    }
  }

  async begin(fateOf: (request: PeerRequest, to: string) => Fate): Promise<void> {
    const { cluster, world, replicas } = this.stage;
    await this.write(1);
    cluster.replica("weur").setUp(false);
    await this.write(70);
    for (const node of replicas) {
      const deliver = node.fromPeer.bind(node);
      node.fromPeer = (message, answer) => {
        const decoded = decodePeerRequest(message);
        if (!decoded.ok || decoded.body.from !== "weur") return deliver(message, answer);
        const { request } = decoded.body;
        const fate = fateOf(request, node.region);
        if (fate === "request-lost") return answer(null);
        if (request.type === "snapshot") this.pages.push({ to: node.region, isFirst: request.id === null });
        deliver(message, (reply) => {
          if (fate !== "reply-lost") world.after(fate, () => answer(reply));
        });
      };
    }
    cluster.replica("weur").setUp(true);
  }

  /** Crashes each load, until the replica has just begun a pause of more than two minutes. */
  async pause(): Promise<void> {
    const returned = this.stage.cluster.replica("weur");
    let crashes = true;
    await this.begin(({ type }) => {
      if (crashes && type === "snapshot" && this.pages.length % 20 === 19) returned.restart();
      return 0;
    });
    const failures = () => returned.store.loadAttempts.failures(returned.store.ownSlot);
    expect(await this.stage.passUntil(() => failures()?.count === 9, 900_000)).toBe(true);
    crashes = false;
  }

  async expectCaughtUp(withinMs: number): Promise<void> {
    const { cluster, foremost } = this.stage;
    const returned = cluster.replica("weur");
    await this.stage.passUntil(() => returned.store.appliedSlot === foremost.store.appliedSlot, withinMs);
    expect(returned.store.digest(), "[L34] the replica catches up").toBe(foremost.store.digest());
  }
}

it.for(["request-lost", "reply-lost"] as const)(
  "[L34] a snapshot writes no more rows if one call in 25 fails: %s",

  async (failure) => {
    const rowsWith = async (fate: Fate): Promise<number> => {
      const episode = new Return();
      let calls = 0;
      await episode.begin(() => {
        calls += 1;
        return calls % 25 === 0 ? fate : 0;
      });
      const { sql } = episode.stage.cluster.replica("weur");
      const before = sql.changes;
      await episode.expectCaughtUp(200_000);
      expect(episode.pages.length).toBeGreaterThanOrEqual(36);
      return sql.changes - before;
    };
    expect(await rowsWith(failure)).toBe(await rowsWith(0));
  },
);

it("[L34] one snapshot from a follower is enough, although it outlasts the history", async () => {
  const episode = new Return();
  await episode.begin(({ type }, to) => {
    if (to === "wnam") return episode.starts === 0 ? "request-lost" : 0;
    if (type === "digest") return "request-lost";
    return type === "snapshot" ? 3_000 : 0;
  });
  // Only the leader tells the replica that it is behind. The follower would otherwise invite the right request.
  const returned = episode.stage.cluster.replica("weur");
  const deliver = returned.fromPeer.bind(returned);
  returned.fromPeer = (message, answer) =>
    message.includes('"from":"enam"') ? answer(null) : deliver(message, answer);
  await episode.write(250);
  const sources = episode.pages.filter(({ isFirst }) => isFirst).map(({ to }) => to);
  expect(sources, "[L34] the snapshot begins once").toEqual(["enam"]);
  await episode.expectCaughtUp(10_000);
  const { store } = episode.stage.cluster.replica("enam");
  expect(store.appliedSlot - store.firstKeptSlot).toBeLessThan(50);
});

it("[L34] the source keeps the batches after a snapshot until the last of their pages", async () => {
  onTestFinished(lower({ messagePageRows: 4 }));
  const episode = new Return();
  await episode.begin(() => 1_800);
  // Batches that the leader pushes would make the later pages needless.
  const returned = episode.stage.cluster.replica("weur");
  const deliver = returned.fromPeer.bind(returned);
  returned.fromPeer = (message, answer) => (message.includes('"learn"') ? answer(null) : deliver(message, answer));
  while (returned.store.appliedSlot <= 1) await episode.write(1);
  await episode.write(20);
  await episode.expectCaughtUp(100_000);
  expect(episode.starts).toBe(1);
});

it("[L34] another peer supplies the snapshot if the source stays silent", async () => {
  const episode = new Return();
  await episode.begin((_, to) => (episode.pages.length > 20 && to === episode.pages[0]?.to ? "reply-lost" : 0));
  await episode.expectCaughtUp(300_000);
  expect(episode.starts).toBe(2);
});

it("[L35] loads that crash their replica become rare, and /status and /attention warn until one ends", async () => {
  const episode = new Return();
  const { stage } = episode;
  const warnings = async (): Promise<string> =>
    JSON.stringify((await stage.call({ method: "GET", path: "/status" }, "wnam"))["warnings"]);
  const items = async (): Promise<unknown> =>
    (await stage.call({ method: "GET", path: "/attention" }, "wnam"))["items"];
  let crashes = true;
  await episode.begin(({ type }) => {
    if (crashes && type === "snapshot" && episode.pages.length % 20 === 19) stage.cluster.replica("weur").restart();
    return 0;
  });
  await stage.pass(600_000);
  expect(episode.starts, "[L35] the pauses grow").toBeLessThanOrEqual(10);
  const warning = `the replica in weur has failed ${episode.starts} times to catch up`;
  expect(await warnings()).toContain(warning);
  const message: unknown = expect.stringContaining(warning);
  expect(await items()).toContainEqual({
    kind: "server",
    severity: "warning",
    warningKind: "failed-loads",
    message,
    command: "synod status",
  });
  crashes = false;
  await episode.expectCaughtUp(600_000);
  await stage.pass(1_000);
  expect(await warnings()).not.toContain("snapshot");
  expect(JSON.stringify(await items())).not.toContain("snapshot");
});

it.for(["GET /kv/69", "GET /kv/69?consistency=local", "PUT /kv/69"])(
  "[L35] another replica answers at once for a paused one: %s",
  async (line) => {
    const [method = "", path = ""] = line.split(" ");
    const episode = new Return();
    const { stage } = episode;
    await episode.pause();
    for (let times = 0; times < 5; times += 1) {
      const before = stage.world.now;
      await stage.call({ method, path }, "weur");
      expect(stage.world.now - before, "[L35] the call does not wait").toBeLessThan(500);
      await stage.pass(17_000);
    }
    expect(episode.starts).toBe(9);
    await episode.expectCaughtUp(600_000);
  },
);

it("[L35] overdue timers do not keep a paused replica busy", async () => {
  const episode = new Return();
  const { stage } = episode;
  await stage.call({ method: "PUT", path: "/kv/brief?ttl=30" }, "wnam");
  await stage.call({ method: "POST", path: "/queues/mail/jobs", body: { delay: 30 } }, "wnam");
  await episode.pause();
  await stage.call({ method: "GET", path: "/kv/69" }, "weur");
  const before = stage.events;
  await stage.pass(60_000);
  expect(stage.events - before).toBeLessThan(500);
  await episode.expectCaughtUp(600_000);
});
