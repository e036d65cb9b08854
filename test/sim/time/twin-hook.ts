/** Preloaded (`node --import ./test/sim/time/twin-hook.ts`): puts the mistake of the twin named in the environment into its file. */
import { byUrl, requireApplied, putIn } from "../twins/apply-edits.ts";
import { twins } from "./twins.ts";

const twin = twins.find(({ name }) => name === process.env["SYNOD_TIME_TWIN"]);
if (twin === undefined) throw new Error("no twin has this name");
requireApplied(putIn(byUrl([twin, ...(twin.also ?? [])])));
