/** What clients and operators are told while all objects are too slow for a write. */
import { expect, it } from "vitest";
import type { RequestContext } from "../../../workers/context.ts";
import { answerHttp, type HttpAnswer } from "../../support/gateway/http.ts";
import { slowCommits } from "../faults/disks.ts";
import { Deployment, three } from "../gray/deployment.ts";

/** The simulator has no self-tests (G65). Here each one passes, so that only the waiting writes cause a read. */
const withPassedSelfTests = (context: RequestContext): RequestContext => ({
  ...context,
  transport: {
    call: async (port, ...rest) =>
      port === "replica-place" ? '{"dataCentre":"local","failsSelfTest":false}' : context.transport.call(port, ...rest),
  },
});

/** @returns the text of the response from a gateway that knows nothing yet. */
async function textOf({ cluster, driver, world }: Deployment, line: string, body?: string): Promise<string> {
  const [method = "", path = ""] = line.split(" ");
  const request = new Request(`http://127.0.0.1${path}`, { method, body: body ?? null });
  const answer = async (context: RequestContext) => answerHttp(withPassedSelfTests(context), request);
  let text = "";
  driver.begin(async () => {
    const heard = await driver.hear<HttpAnswer>((tell) => cluster.newGateway("wnam").serve(answer, tell), 15_000);
    if (heard?.type === "answer") ({ text } = heard.answer);
  });
  await world.run(15_100);
  return text;
}

it("[F19] a proposal in an existing namespace whose acceptors are all late names the missing majority", async () => {
  const deployment = await Deployment.ledBy("wnam", "atlantic");
  for (const region of three) deployment.hang(region, true);
  const text = await textOf(deployment, "PUT /decisions/d", "x");
  expect(text, "[F19] the refusal").toMatch(/overloaded.*"code":"no-quorum".*"not-applied"/);
});

it("[G58] each scrape reports disks that are too slow for any vote, and the monitor names the load first", async () => {
  const deployment = await Deployment.ledBy("wnam", "atlantic");
  const { cluster, world } = deployment;
  await world.run(10_000);
  // Without a leader, a write needs a phase 1. That never ends in time, so no replica falls behind a vote.
  slowCommits(cluster.objects, 5_000);
  for (const region of three) cluster.replica(region).restart();
  deployment.load(["wnam"], 150);
  await world.run(10_000);

  const values: (string | undefined)[] = [];
  for (let count = 0; count < 8; count += 1)
    values.push(/^synod_needs_operator\S* (\d)/m.exec(await textOf(deployment, "GET /metrics"))?.[1]);
  expect(deployment.failures).toBeGreaterThan(20);
  expect(values.join(""), "[G58] the gauge").toBe("11111111");
  expect(await textOf(deployment, "GET /monitor")).toMatch(/reduce the load.*(bring back|as a bug)/);
});
