/** The pages of the examples and the guides, in a real Chromium. */
import "./example-sale.ts";
import "./guide-quiz.ts";
import { useBrowser } from "./fixture.ts";

useBrowser();
