/** Two peers that want a snapshot of a busy queue from the same replica. */
import { expect, it } from "vitest";
import { newCheckedSnapshot } from "../../../../src/replica/messages.ts";
import { SnapshotServer } from "../../../../src/replica/sync/snapshot-server.ts";
import { instant } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { Jobs } from "../../../support/store/job-driver.ts";

interface Position {
  readonly id: string | null;
  readonly next: string | null;
}

const start: Position = { id: null, next: null };

/** Both peers have the first page. Then the queue works, and the faster peer reads until its copies are dropped. */
function overtaken() {
  const jobs = new Jobs({ limits: { snapshotPageBytes: 300 } });
  jobs.add(...Array.from({ length: 40 }, () => ({})));
  const [server, random] = [new SnapshotServer(jobs.store), seededRandom(1)];
  const read = (after: Position | null, ms = 0): Position | null => {
    if (after === null) return null;
    const reply = server.page({ type: "snapshot", id: after.id, cursor: after.next }, instant(ms), random);
    return reply.type === "snapshot-page" ? { id: reply.id, next: reply.next } : null;
  };
  const [first, slower] = [read(start), read(start)];
  expect(slower).toEqual(first);
  jobs.claim(20);
  const faster = read(read(read(read(first))));
  expect(faster).toMatchObject({ id: first?.id });
  return { read, faster, slower };
}

it("[L7] the faster peer finishes, although the slower one fails and starts over, and then the slower one is served", () => {
  const { read, faster, slower } = overtaken();
  expect(read(slower)).toBeNull();
  let position = faster;
  for (let ms = 0; position !== null && position.next !== null; ms += limits.log.callMs) {
    expect(read(start, ms)).toBeNull();
    position = read(position, ms);
    if (position?.next === null) expect(read(start, ms)?.id).toBeTypeOf("string");
  }
  expect(position).toEqual({ id: faster?.id, next: null });
});

it("[L7] a peer that stops reading keeps others waiting only for the timeout of a page", () => {
  const { read, faster } = overtaken();
  expect(read(start, 2 * limits.log.callMs - 1)).toBeNull();
  expect(read(start, 2 * limits.log.callMs)?.id).toBeTypeOf("string");
  expect(read(faster, 2 * limits.log.callMs)).toBeNull();
});

it("[L7] a snapshot stays open for a peer that reads slowly", () => {
  const { read, faster } = overtaken();
  expect(read(read(faster, 100_000), 200_000)).toMatchObject({ id: faster?.id });
});

it.each([null, newCheckedSnapshot])("[L7] the id %s shares a snapshot only if it has the required slot", (id) => {
  const jobs = new Jobs();
  const [server, random] = [new SnapshotServer(jobs.store), seededRandom(1)];
  jobs.add({});
  const earlier = jobs.store.appliedSlot;
  const open = (atLeast: typeof earlier) =>
    server.page({ type: "snapshot", id, cursor: null, atLeast }, instant(0), random);
  open(earlier);
  jobs.add({});
  expect(open(earlier)).toMatchObject({ slot: earlier });
  expect(open(jobs.store.appliedSlot)).toMatchObject({ slot: jobs.store.appliedSlot });
});
