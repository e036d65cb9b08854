/** Vitest's setup: seeds each property that has no seed of its own. Otherwise fast-check would use the time. */
import * as fc from "fast-check";
import { firstSeed } from "./seed.ts";

fc.configureGlobal({ seed: firstSeed });
