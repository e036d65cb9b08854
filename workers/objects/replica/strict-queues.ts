/**
 * Makes a queue strict once its URL has marked a response, as `serve` does (SPEC J75). That covers the queues whose probe
 * did not show the mark, for example because a middleware answers `OPTIONS`. Called only by `AttemptRunner`.
 */
import { settingsKey } from "../../../src/store/jobs/storage/keys.ts";
import { packSettings, readSettings } from "../../../src/store/jobs/storage/record.ts";
import { freshIdentity } from "../../http/identity.ts";
import type { PushPlatform } from "./push-platform.ts";

export class StrictQueues {
  readonly #platform: PushPlatform;
  /** The queues whose write has no answer yet. */
  readonly #writing = new Set<string>();

  constructor(platform: PushPlatform) {
    this.#platform = platform;
  }

  /** Tries once. If the write fails, the queue's next marked response causes another. */
  async noteMarked(queue: string, url: string): Promise<void> {
    const platform = this.#platform;
    const key = settingsKey(queue);
    const entry = platform.store.get(key);
    if (entry === null || this.#writing.has(queue) || platform.hasLeft()) return;
    const settings = readSettings(entry.value);
    if (settings.push?.url !== url || settings.push.strict !== undefined) return;

    // An operator may change the URL or the secret meanwhile. The command `update` has no condition, and would undo that.
    const condition = { type: "unchanged-since", modRevision: entry.modRevision } as const;
    const value = packSettings({ ...settings, push: { ...settings.push, strict: true } });
    const operation = { type: "put", key, value, condition } as const;

    this.#writing.add(queue);
    try {
      await platform.ask({ type: "write", ...freshIdentity(platform.random), operation });
    } finally {
      this.#writing.delete(queue);
    }
  }
}
