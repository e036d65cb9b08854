/** What the views of the console show, also while regions fail. */
import "./overview.ts";
import "./attention.ts";
import "./old-trouble.ts";
import "./long-lists.ts";
import "./sick-first.ts";
import "./counters.ts";
import "./small-views.ts";
import "./server-figures.ts";
import "./jobs.ts";
import "./attempts.ts";
import "./waiting.ts";
import "./coordination.ts";
import "./rate-limits.ts";
import "./labels.ts";
import "./wording.ts";
import "./details.ts";
import "./places.ts";
import "./outdated-dialogs.ts";
import "./every-view.ts";
import "./cluster.ts";
import { useBrowser } from "./fixture.ts";

useBrowser();
