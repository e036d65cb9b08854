/** The operations on decisions that `npm run cost` counts. */
import { Synod } from "../../src/client/index.ts";
import { inTurn, together, type Client } from "../../test/support/cost/client.ts";
import type { Operation } from "./operations.ts";

const [rounds, callers] = [20, 64];

const put = async (client: Client, id: string): Promise<unknown> => client.ask("PUT", `/decisions/${id}`, "red");
const prepare = async (client: Client): Promise<unknown> => put(client, "first");

/** Each caller makes its next proposal when its last one has ended. */
const proposeAll = async (propose: (id: string) => Promise<unknown>): Promise<unknown> =>
  together(callers, async (caller) => inTurn(rounds, async (round) => propose(`d-${caller}-${round}`)));

async function proposeWithLibrary({ url }: Client): Promise<void> {
  const synod = new Synod(url);
  await proposeAll(async (id) => synod.decide(id, "red"));
}

export const decisions: readonly Operation[] = [
  {
    title: "decision, one caller",
    times: rounds,
    prepare,
    run: async (client) => inTurn(rounds, async (at) => put(client, `d-${at}`)),
  },
  { title: `decision, ${callers} callers of the library`, times: rounds * callers, prepare, run: proposeWithLibrary },
  {
    title: `decision, ${callers} HTTP clients`,
    times: rounds * callers,
    prepare,
    run: async (client) => proposeAll(async (id) => put(client, id)),
  },
  {
    title: "read of a decision that this gateway knows",
    times: rounds,
    prepare,
    run: async (client) => inTurn(rounds, async () => client.ask("GET", "/decisions/first")),
  },
  {
    title: "listing of 100 decisions",
    times: rounds,
    prepare: proposeWithLibrary,
    run: async (client) => inTurn(rounds, async () => client.ask("GET", "/decisions?limit=100")),
  },
];
