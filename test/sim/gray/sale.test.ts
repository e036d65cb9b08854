/** Crowds at new gateways in cities. Time is virtual. `npm run bench -- cold` runs these sales at their full size. */
import { beforeEach, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployForSale, runSale } from "./sale.ts";

beforeEach(digestAtOnce);

const scale = 10;

it.each([
  { way: "through local", ids: 1, isLocal: true },
  { way: "through local", ids: 100 / scale, isLocal: true },
  { way: "with an API token", ids: 1, isLocal: false },
])(
  "[P8] no proposal fails in a model of 2,000 visitors a second $way (ids in the model: $ids)",
  async ({ ids, isLocal }) => {
    const answers = await runSale(await deployForSale(scale), { visitors: 2_000 / scale, ids, isLocal });
    expect(answers.filter(({ status }) => status >= 300).length).toBe(0);
    const decisions = answers.map(({ text }) => JSON.parse(text) as { id: string; value: string; yours: boolean });
    expect(new Set(decisions.map(({ id, value }) => `${id} ${value}`)).size).toBe(ids);
    expect(decisions.filter(({ yours }) => yours).length).toBe(ids);
  },
);
