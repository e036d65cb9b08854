/** The web console in a real Chromium: each view loads, and tokens, permissions and users' text are safe. */
import "./loading.ts";
import "./escapes.ts";
import "./digits.ts";
import "./proposals.ts";
import "./secrets.ts";
import "./tokens.ts";
import "./token-views.ts";
import "./sign-out.ts";
import { useBrowser } from "./fixture.ts";

useBrowser();
