/**
 * Every later version must restore every format. `fixtures` has one backup of each, as `synod backup` wrote it. Never
 * change them. For a new format, add a backup that has every new kind of line.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { readLine, type Line } from "../../../src/backup/lines.ts";
import { backupFormat } from "../../../src/backup/manifest.ts";
import { finishedManifest, pagesOf } from "../../../src/backup/read.ts";
import { openDirectory } from "../../../src/cli/backup/directory.ts";
import { findServices } from "../../../src/services/lookup.ts";
import { readSteps } from "../../../src/store/jobs/workflows/definition.ts";
import { workflowKey } from "../../../src/store/jobs/workflows/keys.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import { requestId, revision } from "../../../src/support/brand.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { newJob } from "../../support/store/job-driver.ts";
import { newStore, restore } from "../store/restore/driver.ts";

const formats = Array.from({ length: backupFormat }, (_, at) => at + 1);

test.each(formats)("a backup of format %i is restored", async (format) => {
  const archive = await openDirectory(join(import.meta.dirname, `fixtures/format-${format}`));
  const place = { namespace: "shop", name: `format-${format}` };
  const manifest = await finishedManifest(archive, place);
  expect([manifest.format, await archive.namespaces()]).toEqual([format, ["shop"]]);
  const [pages, decisions]: [Line[][], string[]] = [[], []];
  for await (const { type, lines } of pagesOf(archive, place, manifest)) {
    if (type === "row") pages.push(lines.map((line) => JSON.parse(line) as Line));
    else decisions.push(...lines);
  }
  const target = newStore();
  target.now = manifest.time;
  const { store } = restore(target, { revision: revision(manifest.revision), time: manifest.logTime, pages });

  expect(store.get(userKey(Uint8Array.of(255)))).toMatchObject({ value: utf8('{"binary":"key"}'), modRevision: 2 });
  expect(JSON.stringify(findServices(store, 10, null))).toContain('"web"');
  expect(store.leases("", 9).map(({ id }) => id)).toEqual(["instance/synod/one"]);
  expect(store.remembered(requestId("key/order-1"))?.outcome).toMatchObject({ answer: { type: "added" } });
  expect(store.firstTimer("scheduleTimers")).toBe(Date.UTC(2028, 1, 29));
  expect(decisions.map(readLine)).toMatchObject([{ id: "winner", proposal: { value: utf8('{"name":"ada"}') } }]);
  expect(decisions.map((line) => "ballot" in readLine(line))).toEqual([format === 2]);
  target.queue = "mail";
  expect(target.taken()).toEqual([{ to: "ada" }]);
  target.queue = "steps";
  const { jobs, token } = target.claim();
  target.report(jobs[0] ?? "", token, { type: "done", result: "7" });
  expect(target.taken()).toMatchObject([{ step: "second", results: { first: 7 } }]);
  if (format < 3) return;

  const repeated = { type: "add", queue: "pay", jobs: [newJob({ key: "order-7", data: { cents: 1200 } })] } as const;
  expect(target.answer(repeated, "added").jobs).toMatchObject([{ created: false, conflict: false }]);
  const start = { type: "start", workflow: "trip", input: '"Rome"', key: "trip-7", group: "", priority: 5 } as const;
  expect(target.answer({ type: "run", command: start }, "run").found).toMatchObject({ verdict: "unchanged" });
  expect(readSteps(store.get(workflowKey("trip"))?.value ?? utf8("[]"))).toMatchObject([{}, { undo: "book" }]);
});
