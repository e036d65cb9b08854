/**
 * Fails a test during which an object restarts itself, as after a failed assertion. The gateway repeats its calls, so the
 * test would not notice. The objects share the tests' isolate, and Vitest takes their log, which workerd never sees.
 */
import { afterAll, afterEach } from "vitest";

const restart = /^\{"message":"(\w+ stops|checker starts again)"/;
const lines: string[] = [];

/** @returns the log's line of each restart since the last call. These restarts then fail no test. */
export const takeRestarts = (): readonly string[] => lines.splice(0);

function check(): void {
  const found = takeRestarts();
  if (found.length === 0) return;
  const advice = "Mend the cause. A test that provokes the restart must call takeRestarts()";
  throw new Error(`an object has restarted itself:\n${found.slice(0, 10).join("\n")}\n${advice}`);
}

/** Called before each file. */
export function failOnRestarts(): void {
  const original = console;
  // A proxy also sees the lines of a test that replaces `console.error` with a mock.
  const watched = new Proxy(original, {
    get(target, name): unknown {
      if (name !== "error") return Reflect.get(target, name);
      const log = target.error.bind(target);
      return (...given: unknown[]): void => {
        if (typeof given[0] === "string" && restart.test(given[0])) lines.push(given[0]);
        log(...given);
      };
    },
  });
  Object.assign(globalThis, { console: watched });

  afterEach(check);
  afterAll(() => {
    Object.assign(globalThis, { console: original });
    check();
  });
}
