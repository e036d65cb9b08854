/** Stops a write if its job has left the state that the user has seen. */
import type { JobJson } from "../../../src/client/json-types.ts";
import { path } from "../../state/names.ts";
import type { Write } from "../../state/writes.ts";

export const unlessStillIn =
  (seen: JobJson["state"], id: string): Write["findChange"] =>
  async ({ get, mayBeOwn }) => {
    if (mayBeOwn) return null;
    const { state } = await get<JobJson>(path`/jobs/${id}`);
    return state === seen ? null : `the job was ${seen}, and is now ${state}`;
  };
