/** Finishes jobs, and makes dead jobs, for the tests of the console. */
import type { ClaimJson } from "../../../src/client/json-types.ts";
import type { Fixture } from "./fixture.ts";

/** Lets every waiting job of a queue die. */
export async function failAll({ ask }: Fixture, queue: string, messageOf: (data: unknown) => string): Promise<void> {
  for (;;) {
    const { jobs } = await ask<ClaimJson>("POST", `/queues/${queue}/claims`, { max: 100 });
    if (jobs.length === 0) return;
    const attempts = jobs.map(({ id, token, data }) => ({
      id,
      token,
      failed: { message: messageOf(data), retry: false },
    }));
    await ask("POST", "/attempts", { attempts });
  }
}

/** The data of each job is its number. */
export async function addDead(
  fixture: Fixture,
  queue: string,
  count: number,
  messageOf: (data: unknown) => string,
): Promise<void> {
  const jobs = Array.from({ length: count }, (_, data) => ({ data }));
  await fixture.ask("POST", `/queues/${queue}/jobs`, { jobs });
  await failAll(fixture, queue, messageOf);
}

/** Claims the next job of a queue, and reports on it. */
export async function finish({ ask }: Fixture, queue: string, report: object): Promise<string> {
  const { id = "", token } = (await ask<ClaimJson>("POST", `/queues/${queue}/claims`, { wait: 30 })).jobs[0] ?? {};
  await ask("POST", "/attempts", { attempts: [{ id, token, ...report }] });
  return id;
}
