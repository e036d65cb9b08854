/** Begins a change of regions whose new acceptors must inherit decisions. */
import { onTestFinished } from "vitest";
import { lower } from "../../../../support/lower-limits.ts";
import { elsewhere, isOfType, type Call, type Deployment } from "../regions/deployment.ts";
import { withDecisions } from "./many.ts";

export const isCopy = (call: Call): boolean => isOfType(call, "inherit") && call.message.includes('"kind":"decisions"');

export async function withPages(pages: number): Promise<Deployment> {
  onTestFinished(lower({ messagePageRows: 4 }));
  return withDecisions(4 * pages);
}

/** Changes the regions until the new set is chosen. The operator then leaves. */
export async function beginChange(deployment: Deployment): Promise<void> {
  const request = { regions: elsewhere, epoch: 0, id: "operator" };
  const gateway = deployment.gateway("wnam");
  while ((await gateway.must("POST /regions", request)).json["state"] === "loading");
}

/** The new set has the log, and no page of decisions arrives. */
export async function stuck(): Promise<Deployment> {
  const deployment = await withDecisions(3);
  deployment.fate = (call) => (isCopy(call) ? "lost" : 0);
  await beginChange(deployment);
  return deployment;
}
