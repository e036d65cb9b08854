/**
 * The short form of `npm run suite -- etcd`: compares the etcd API with the real etcd, and runs one of its clients.
 * Skipped with a message if they are not installed.
 */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endLaunched } from "../support/processes/launched.ts";
import { etcd3gw, hasPythonModule } from "./etcd/clients.ts";
import { differential } from "./etcd/differential.ts";
import { knownDifferences } from "./etcd/known.ts";
import { etcdVersion, packages, startEtcd, startSynod, type Server } from "./etcd/servers.ts";
import { isInstalled } from "../support/missing.ts";

const installed = isInstalled(etcdVersion() !== null, packages.etcd);
const client = isInstalled(hasPythonModule("etcd3gw"), packages.etcd3gw);

describe.skipIf(!installed)("the etcd API", () => {
  let etcd: Server;
  let synod: Server;

  beforeAll(async () => {
    [etcd, synod] = await Promise.all([startEtcd(), startSynod()]);
  });

  afterAll(async () => {
    await Promise.all([etcd.stop(), synod.stop()]);
    endLaunched();
  });

  it("answers a few hundred random operations as etcd does", async () => {
    const { run } = await differential({ etcd: etcd.url, synod: synod.url }, 1, 400);
    expect(run.differences).toEqual([]);
    // Most operations succeeded, and some were refused.
    expect(run.errors).toBeGreaterThan(50);
    expect(run.revision).toBeGreaterThan(50);
  });

  it.skipIf(!client)("serves etcd3gw as etcd does", async () => {
    const [theirs, ours] = await Promise.all([etcd3gw(etcd.url), etcd3gw(synod.url)]);
    expect(ours).toEqual(theirs);
  });

  it("differs where the documents say so, and as they say", async () => {
    // One difference needs a store that was never compacted, so this starts a new etcd.
    const fresh = await startEtcd();
    try {
      const found = await knownDifferences({ etcd: fresh.url, synod: `${synod.url}/ns/known` });
      const answered = found.map(({ side, what, answered }) => ({ side, what, answered }));
      expect(answered).toEqual(found.map(({ side, what, expected }) => ({ side, what, answered: expected })));
    } finally {
      await fresh.stop();
    }
  });
});
