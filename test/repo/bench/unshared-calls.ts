/** Preloaded with `--import`: the working tree's gateway no longer lets concurrent requests share a call. */
import { byUrl, putIn } from "../../sim/mutants/apply-edits.ts";

putIn(
  byUrl([
    {
      file: "workers/replica-client/stages/choose-lane.ts",
      find: 'coalesces && request.type !== "batch" ? kindOf(request) : null',
      replace: "null",
    },
  ]),
);
