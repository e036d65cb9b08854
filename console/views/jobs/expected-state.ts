/** Stops a write if its job has left the state that the user has seen. */
import type { JobJson } from "../../../src/client/json-types.ts";
import { path } from "../../state/names.ts";
import type { Write } from "../../state/writes.ts";

type State = JobJson["state"];

/** The states to which each kind of write leads. After a lost response, they are no reason to ask again. */
const results: Readonly<Record<"cancel" | "start", readonly State[]>> = {
  cancel: ["cancelling", "cancelled"],
  start: ["waiting", "running", "done"],
};

export const unlessStillIn =
  (seen: State, id: string, write: keyof typeof results): Write["findChange"] =>
  async ({ get, mayBeOwn }) => {
    const { state } = await get<JobJson>(path`/jobs/${id}`);
    const isExpected = state === seen || (mayBeOwn && results[write].includes(state));
    return isExpected ? null : `the job was ${seen}, and is now ${state}`;
  };
