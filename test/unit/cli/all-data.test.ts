/** How `synod queue jobs` adds the data that Synod's list leaves out. */
import { expect, it } from "vitest";
import { withAllData } from "../../../src/cli/jobs/all-data.ts";
import { SynodError, type Synod } from "../../../src/client/index.ts";

const job = { queue: "q", state: "waiting", priority: 0, attempts: 0, createdAt: 1 } as const;

/** Lists 40 jobs, of which those with an odd id have large data. The read of job 7 fails with `error`. */
async function listedWith(error: SynodError): Promise<{ data: unknown[]; reads: number }> {
  const listed = Array.from({ length: 40 }, (_, at) => ({
    ...job,
    id: String(at),
    ...(at % 2 === 0 ? { data: at } : { dataBytes: 2_000 }),
  }));
  const found = { data: [] as unknown[], reads: 0 };
  const read = async (id: string) => {
    found.reads += 1;
    return id === "7" ? Promise.reject(error) : { ...job, id, data: Number(id) };
  };
  const synod = { job: read } as Pick<Synod, "job">;
  for await (const { data } of withAllData(synod, ReadableStream.from(listed))) found.data.push(data);
  return found;
}

it("keeps the order, reads only large data, and leaves out a job that was deleted meanwhile", async () => {
  expect(await listedWith(new SynodError("job-not-found", "gone", { status: 404 }))).toEqual({
    data: Array.from({ length: 40 }, (_, at) => at).filter((at) => at !== 7),
    reads: 20,
  });
});

it("fails if data cannot be read", async () => {
  await expect(listedWith(new SynodError("no-quorum", "no", { status: 503 }))).rejects.toMatchObject({
    code: "no-quorum",
  });
});
