/** Which lines of a backup `synod restore --jobs pause` changes. */
import { expect, it } from "vitest";
import { paused } from "../../../src/backup/pausing.ts";

const settingsLine = (settings: object): string =>
  JSON.stringify({ type: "key", space: "signal", key: "mail\0s", value: JSON.stringify(settings) });

it("[Y27] pauses a queue that a Worker's handler runs, but not one from which workers pull", () => {
  const handled = { attempts: 3, declared: {} };
  expect(paused(settingsLine(handled))).toBe(settingsLine({ ...handled, paused: true }));
  expect(paused(settingsLine({ attempts: 3 }))).toBe(settingsLine({ attempts: 3 }));
});
