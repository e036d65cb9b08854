/** The console with much data, real timers, failing regions, and tabs that were away. */
import "./sizes.ts";
import "./liveness.ts";
import "./switches.ts";
import "./trimmed-history.ts";
import "./earlier-pages.ts";
import "./silence.ts";
import "./five-regions.ts";
import { useBrowser } from "./fixture.ts";

useBrowser();
