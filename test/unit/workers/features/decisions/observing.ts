/** What the tests of decisions do with a deployment on virtual time. */
import { initialized, type Call, type Deployment, type Gateway } from "../regions/deployment.ts";

export interface Item {
  readonly status: number;
  readonly id?: string;
  readonly value?: string;
  readonly yours?: boolean;
  readonly problem?: { readonly code: string; readonly outcome: string };
}

export const idsOf = (count: number, prefix = "d"): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${String(at).padStart(3, "0")}`);

export const post = async (gateway: Gateway, proposals: readonly object[]): Promise<readonly Item[]> =>
  (await gateway.must("POST /decisions", { proposals })).json["results"] as Item[];

/** Proposes each id as its own value. */
export async function decideEach(gateway: Gateway, ids: readonly string[]): Promise<void> {
  for (let at = 0; at < ids.length; at += 100)
    await post(
      gateway,
      ids.slice(at, at + 100).map((id) => ({ id, value: id })),
    );
}

/** A new gateway that has found the acceptors. */
export async function warmGateway(deployment: Deployment, region: string): Promise<Gateway> {
  const gateway = deployment.gateway(region);
  await gateway.send("GET /decisions/none");
  return gateway;
}

export async function warmed(): Promise<{ readonly deployment: Deployment; readonly gateway: Gateway }> {
  const { deployment } = await initialized();
  await deployment.pass(60_000);
  return { deployment, gateway: await warmGateway(deployment, "wnam") };
}

/** The values of one region's votes. */
export async function votesIn(deployment: Deployment, region: string): Promise<readonly unknown[]> {
  const [gateway, values] = [deployment.gateway(region), new Array<unknown>()];
  for (let query = `replica=${region}&votes=true`; ;) {
    const { json } = await gateway.must(`GET /backup?${query}`);
    const { lines, cursor } = json as { lines: { type: string; value?: string }[]; cursor: string | null };
    values.push(...lines.filter(({ type }) => type === "decision").map(({ value }) => value));
    if (cursor === null) return values;
    query = `cursor=${encodeURIComponent(cursor)}`;
  }
}

/** The region's replies come too late for every caller. */
export const hanging =
  (region: string) =>
  ({ to }: Call): number =>
    to.region === region ? 60_000 : 0;
