/** What a gateway concludes from the replies of replicas. */
import { expect, it } from "vitest";
import { describeProgress } from "../../../../../src/cli/regions/change.ts";
import type { RegionChangeJson } from "../../../../../src/client/json-types.ts";
import type { ReplicaStatus } from "../../../../../src/replica/messages.ts";
import { SnapshotServer } from "../../../../../src/replica/sync/snapshot-server.ts";
import { instant, slot } from "../../../../../src/support/brand.ts";
import { seededRandom } from "../../../../../src/support/random.ts";
import { decodeClientReply, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { findSet } from "../../../../../workers/features/decisions/acceptor-set/acceptors.ts";
import { loadReplicas } from "../../../../../workers/features/regions/replicas.ts";
import { recordRegions, regionsOf } from "../../../../../workers/replica-client/current-regions.ts";
import { Deployment, first, initialized, isOfType } from "./deployment.ts";

/** Plans the same regions again, while the replica in weur reports this about itself. */
async function readinessWith(edit: (status: ReplicaStatus) => ReplicaStatus) {
  const { deployment, gateway } = await initialized();
  const { context } = gateway;
  const call: RequestContext["transport"]["call"] = async (port, to, message, timeoutMs) => {
    const text = await context.transport.call(port, to, message, timeoutMs);
    const decoded = port === "client" && to.region === "weur" && text !== null ? decodeClientReply(text) : null;
    if (decoded?.ok !== true || decoded.body.type !== "status") return text;
    return encodeClientReply({ type: "status", status: edit(decoded.body.status) }, null);
  };
  const known = (await deployment.until(findSet(context, "lookup", Infinity))) ?? expect.fail("no set");
  const edited = { ...context, transport: { ...context.transport, call } };
  return deployment.until(loadReplicas(edited, known.current, first));
}

it("[M12] a plan is ready when all its replicas have the slots", async () => {
  expect(await readinessWith((status) => status)).toEqual({ type: "ready", floor: 1 });
});

it("[M12] a plan waits for a replica that replaces its rows", async () => {
  const reloading = (status: ReplicaStatus): ReplicaStatus => ({
    ...status,
    details: { ...status.details, reloading: "differs" },
  });
  expect(await readinessWith(reloading)).toMatchObject({ type: "loading", regions: ["weur"] });
});

it("[L35] a change reports the failed loads of a planned region", async () => {
  const { deployment, gateway } = await initialized();
  deployment.fate = (call) => (isOfType(call, "catch-up") ? "lost" : 0);
  const progress = async (): Promise<string> => {
    const body = { regions: ["wnam", "enam", "eeur"], epoch: 0 };
    const { text } = await deployment.until(gateway.start("POST /regions", body));
    return describeProgress(JSON.parse(text) as RegionChangeJson);
  };
  expect(await progress()).toContain("the replicas in eeur are loading the data");
  for (let n = 0; n < 3; n += 1) deployment.replica("eeur").store.loadAttempts.begin(slot(0), slot(1));
  expect(await progress()).toContain("the replica in eeur has failed 2 times");
});

it.each([
  { copy: "recent", hoursAgo: 7, warnings: [expect.stringContaining("the replica in eeur has failed 2 times")] },
  { copy: "abandoned", hoursAgo: 13, warnings: [] },
  { copy: "finished", hoursAgo: 0, warnings: [] },
])("[L35] the warnings of /status after a planned region's $copy copy", async ({ copy, hoursAgo, warnings }) => {
  const { deployment, gateway } = await initialized();
  const { store } = deployment.replica("wnam");
  // The replica's own server knows nothing of this one, as after a restart.
  const source = new SnapshotServer(store);
  const then = instant(store.logTime - hoursAgo * 3_600_000);
  source.page({ type: "snapshot", id: null, cursor: null }, then, seededRandom(1), "eeur");
  if (copy === "finished") source.batchesAsked("eeur", slot(store.appliedSlot + 1), false, then);
  for (let n = 0; n < 3; n += 1) deployment.replica("eeur").store.loadAttempts.begin(slot(0), slot(1));
  const { json, text } = await gateway.must("GET /status");
  expect(json["warnings"]).toEqual(warnings);
  expect(text).not.toContain("unfinishedCopies");
});

it("a plan is refused if one of its replicas has stopped", async () => {
  expect(await readinessWith((status) => ({ ...status, halted: "unknown semantics" }))).toEqual({
    type: "refused",
    detail: "the replica in weur has stopped: unknown semantics",
  });
});

it("[M22] a late reply does not take a gateway back to earlier regions", () => {
  const { context } = new Deployment().gateway("wnam");
  for (const text of ["2:apac,eeur,oc", "1:enam,sam,wnam"]) recordRegions(context, text);
  expect(regionsOf(context)).toEqual(["apac", "eeur", "oc"]);
});
