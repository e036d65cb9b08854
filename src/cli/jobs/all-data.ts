/** Completes a list of jobs. Synod lists only the size of large data, but an operator may save the list and delete the jobs. */
import { SynodError, type Synod } from "../../client/index.ts";
import type { JobPageJson } from "../../client/json-types.ts";

type ListedJob = JobPageJson["jobs"][number];

/** How many jobs are read at the same time. */
const readsAtOnce = 16;

/** Yields the jobs in their order. A job that is deleted before its data is read is left out. */
export async function* withAllData(
  synod: Pick<Synod, "job">,
  jobs: AsyncIterable<ListedJob>,
): AsyncGenerator<ListedJob, void> {
  const group: ListedJob[] = [];
  const completeGroup = async (): Promise<readonly ListedJob[]> =>
    (await Promise.all(group.splice(0).map(async (job) => withData(synod, job)))).filter((job) => job !== null);

  for await (const job of jobs) if (group.push(job) === readsAtOnce) yield* await completeGroup();
  yield* await completeGroup();
}

async function withData(synod: Pick<Synod, "job">, { dataBytes, ...listed }: ListedJob): Promise<ListedJob | null> {
  if (dataBytes === undefined) return listed;
  try {
    return { ...listed, data: (await synod.job(listed.id)).data };
  } catch (error) {
    if (SynodError.is(error, "job-not-found")) return null;
    throw error;
  }
}
