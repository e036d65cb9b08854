/** The write that creates a namespace waits for its entry in the list of namespaces, by which backups find it. */
import { expect, it } from "vitest";
import { namespaceRecords, noteNamespace } from "../../../workers/features/tokens/namespaces.ts";
import { Deployment, type Gateway } from "../../unit/workers/features/regions/deployment.ts";

function listingGateway(deployment: Deployment): Gateway {
  const gateway = deployment.gateway("wnam");
  Object.assign(gateway.context, { onInitialized: noteNamespace });
  return gateway;
}

const writes = ["PUT /kv/k", "PUT /decisions/d"];

it.each(writes)("[Z18] %s is listed although its gateway crashes right after the response", async (line) => {
  const deployment = new Deployment();
  await listingGateway(deployment).must(line, "only");
  deployment.fate = ({ by, from }) => (by === "gateway" && from === "wnam" ? "lost" : 0);
  const listed = await deployment.until(namespaceRecords(deployment.gateway("enam").context));
  expect([...listed.keys()], "[Z18] the list after the crash").toEqual(["n"]);
});

it.each(writes)("[Z18] %s waits 2 s for a list that hangs, and later writes do not wait", async (line) => {
  const deployment = new Deployment();
  deployment.fate = ({ to }) => (to.namespace === "_system" ? 60_000 : 0);
  const gateway = listingGateway(deployment);
  const { tookMs } = await gateway.must(line, "first");
  expect([tookMs > 2_000, tookMs < 3_000], `${tookMs} ms`).toEqual([true, true]);
  expect((await gateway.must(`${line}2`, "second")).tookMs).toBeLessThan(500);
});

it("[Z18] rate limits, which leave the revision low, do not wait at new gateways", async () => {
  const deployment = new Deployment();
  deployment.fate = ({ to }) => (to.namespace === "_system" ? 60_000 : 0);
  const take = async () => listingGateway(deployment).must("POST /limits/api", { limit: 100, per: 60 });
  await take();
  await deployment.pass(5_000);
  expect((await take()).tookMs).toBeLessThan(500);
});
