/** What the tests of `npm start` share. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { endLaunched, launch, processesNaming, type Launched } from "../../support/processes/launched.ts";

interface StartFixture {
  readonly directory: string;
  /** The data directory, which does not exist yet. */
  readonly data: string;
  /** Runs `npm start` on `data`, and waits until it is ready. */
  readonly up: () => Promise<Launched & { readonly url: string }>;
}

/** Creates a directory for one test. After the test, no process may be left. */
export function startFixture(): StartFixture {
  const directory = mkdtempSync(join(tmpdir(), "synod-start-"));
  const data = join(directory, "data");
  onTestFinished(async () => {
    endLaunched();
    await expect.poll(() => processesNaming(directory)).toEqual([]);
    rmSync(directory, { recursive: true, force: true });
  });

  const up: StartFixture["up"] = async () => {
    const synod = launch("start", "--port", "0", "--data", data);
    await expect.poll(() => synod.stdout() + synod.stderr()).toContain("Ctrl-C ends it.");
    return { ...synod, url: /http:\S+/.exec(synod.stdout())?.[0] ?? "" };
  };
  return { directory, data, up };
}
