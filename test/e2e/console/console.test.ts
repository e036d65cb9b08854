/** The web console in a real Chromium. One browser and one Synod serve all of these files. */
import "./overview.ts";
import "./attention.ts";
import "./old-trouble.ts";
import "./long-lists.ts";
import "./sick-first.ts";
import "./edit-instance.ts";
import "./digits.ts";
import "./confirmations.ts";
import "./keys.ts";
import "./counters.ts";
import "./small-views.ts";
import "./late-responses.ts";
import "./outcomes.ts";
import "./expectations.ts";
import "./secrets.ts";
import "./server-figures.ts";
import "./clicks.ts";
import "./jobs.ts";
import "./repair.ts";
import "./attempts.ts";
import "./waiting.ts";
import "./proposals.ts";
import "./coordination.ts";
import "./rate-limits.ts";
import "./tokens.ts";
import "./sign-out.ts";
import "./every-view.ts";
import "./cluster.ts";
import "./example-sale.ts";
import "./guide-quiz.ts";
import { useBrowser } from "./fixture.ts";

useBrowser();

// These move much data or wait for real timers. The step `large` of `.ci/full` includes them.
if (process.env["SYNOD_TESTS"] !== "gate") {
  await import("./sizes.ts");
  await import("./liveness.ts");
  await import("./switches.ts");
  await import("./places.ts");
  await import("./trimmed-history.ts");
  await import("./earlier-pages.ts");
  await import("./outdated-dialogs.ts");
  await import("./connection.ts");
  await import("./silence.ts");
  await import("./details.ts");
  await import("./five-regions.ts");
}
