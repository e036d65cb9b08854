/** Health checks follow the regions of their namespace. */
import { expect, it } from "vitest";
import { elsewhere, first, initialized, type Deployment } from "./deployment.ts";

const instance = (region: string) => ({
  address: "web.example.com",
  port: 80,
  region,
  checks: [{ kind: "tcp", id: "up", host: "web.example.com", port: 80, interval: 5 }],
});

/** A replica that has left may still have an alarm from before, which rings once. */
const isChecker = (name: string): boolean => name.startsWith("checker");

/** The regions that run checks once the Checkers have had time to agree. */
async function checkingRegions(deployment: Deployment): Promise<readonly string[]> {
  await deployment.pass(120_000);
  deployment.checksRun.length = 0;
  await deployment.pass(20_000);
  return [...new Set(deployment.checksRun)].toSorted();
}

it("[M24] checks move with the namespace and back, and nothing stays behind", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("PUT /services/web/a", instance("weur"));
  expect(await checkingRegions(deployment)).toEqual(["weur"]);
  await gateway.change(elsewhere);
  expect(await checkingRegions(deployment)).toEqual(["eeur"]);
  expect(first.flatMap((region) => deployment.alarmsIn(region)).filter(isChecker)).toEqual([]);
  await gateway.change(first);
  expect(await checkingRegions(deployment)).toEqual(["weur"]);
  expect(elsewhere.flatMap((region) => deployment.alarmsIn(region)).filter(isChecker)).toEqual([]);
});

it("[M24] a Checker that stays passes checks on to a new region that is nearer, once that answers", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("PUT /services/web/a", instance("eeur"));
  await deployment.pass(60_000);
  deployment.fate = ({ port, to }) => (port === "checker" && to.region === "eeur" ? "lost" : 0);
  await gateway.change([...first, "eeur", "oc"]);
  await deployment.pass(120_000);
  deployment.fate = () => 0;
  expect(await checkingRegions(deployment)).toEqual(["eeur"]);
});

it("[M24] a standby passes on the checks of a region that is gone", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("PUT /services/web/a", instance("weur"));
  await deployment.pass(60_000);
  deployment.wipe("weur");
  deployment.down.add("weur");
  await gateway.change(["wnam", "enam", "eeur"]);
  expect(await checkingRegions(deployment)).toEqual(["eeur"]);
});

it("[M24] a check runs although its gateway announced it to the former Checker", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.change(elsewhere);
  await deployment.gateway("weur").must("PUT /services/web/a", instance("weur"));
  expect(await checkingRegions(deployment)).toEqual(["eeur"]);
});
