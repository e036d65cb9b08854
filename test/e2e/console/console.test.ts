/** The web console in a real Chromium: no write is lost, repeated or misdirected. */
import "./keys.ts";
import "./key-views.ts";
import "./edit-instance.ts";
import "./confirmations.ts";
import "./deletions.ts";
import "./repair.ts";
import "./late-responses.ts";
import "./outcomes.ts";
import "./expectations.ts";
import "./clicks.ts";
import "./connection.ts";
import { useBrowser } from "./fixture.ts";

useBrowser();
