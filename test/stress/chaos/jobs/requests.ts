/** The requests with which a chaos run sets up its queues, and reads them after the faults. */
import { eventually } from "../../../support/processes/gateway.ts";

/** Longer than held leases and the pauses between all attempts of a job. */
const timeLimitMs = 300_000;

const states = {
  jobs: ["waiting", "running", "done", "dead", "cancelled"],
  runs: ["running", "done", "failed", "cancelled"],
};

/** Repeats a request until it succeeds. */
export async function call<Answer>(method: string, url: string, body?: object): Promise<Answer> {
  const init =
    body === undefined ? {} : { headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const attempt = async (): Promise<Answer> => {
    const response = await fetch(url, { method, ...init, signal: AbortSignal.timeout(10_000) });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Answer;
  };
  return eventually(`${method} ${url}`, attempt, timeLimitMs);
}

/** Waits until a queue has no waiting or running job. After a timeout, the checks report the remaining jobs. */
export async function drained(url: string): Promise<void> {
  const isEmpty = async (): Promise<true | null> => {
    const { jobs } = await call<{ jobs: { waiting: number; running: number } }>("GET", url);
    return jobs.waiting + jobs.running === 0 ? true : null;
  };
  await eventually("an empty queue", isEmpty, timeLimitMs).catch(() => undefined);
}

/** The jobs of a queue or the runs of a workflow, in all states. */
export async function listAll<One>(url: string, what: "jobs" | "runs"): Promise<readonly One[]> {
  type Page = Record<typeof what, readonly One[]> & { readonly cursor: string | null };
  const all: One[] = [];
  for (const state of states[what]) {
    for (let more: string | null = ""; more !== null;) {
      const page: Page = await call("GET", `${url}/${what}?state=${state}${more}`);
      all.push(...page[what]);
      more = page.cursor === null ? null : `&cursor=${page.cursor}`;
    }
  }
  return all;
}
