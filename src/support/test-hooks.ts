/**
 * What production code reads of `synod/testing`. Only that module sets these globals, and no production module contains
 * it (decision 0075). The keys are registered symbols, because the modules are separate bundles.
 */

export interface TestObserver<Created> {
  /** Called by the constructor of a Durable Object before it reads its storage. */
  created(object: Created): void;
  /** The clock of the servers that receive pushed jobs, which does not skip. */
  outsideNow(): number;
  /** How often a test has deleted all data. */
  resets(): number;
  /** The sum of all time that tests have skipped, in ms. */
  skippedMs(): number;
}

export const observerKey = /* @__PURE__ */ Symbol.for("synod.test-observer");
/** The function that `workers/local` wants called for each new Durable Object. `synod start` sets it too. */
export const hangKey = /* @__PURE__ */ Symbol.for("synod.hang");
const epochKey = /* @__PURE__ */ Symbol.for("synod.test-epoch");
const skippedKey = (url: string): symbol => Symbol.for(`synod.test-skipped ${url}`);
const adviceKey = (url: string): symbol => Symbol.for(`synod.test-advice ${url}`);

/**
 * The server of `startSynod` adds this header to its responses, so that clients in other processes know of the test.
 * Its value is the number of resets.
 */
export const testHeader = "synod-test";

/** What an error should add if its request went to a Synod that a test in this process has started. Otherwise "". */
export const testAdvice = (url: string): string =>
  (Reflect.get(globalThis, adviceKey(url)) as string | undefined) ?? "";

export const setTestAdvice = (url: string, text: string): void =>
  void Reflect.set(globalThis, adviceKey(url), `. ${text}`);

export const testObserver = <Created>(): TestObserver<Created> | undefined =>
  Reflect.get(globalThis, observerKey) as TestObserver<Created> | undefined;

/** The ms that tests in this process have skipped at this Synod. Undefined for any other Synod, and during a skip. */
export const testSkippedMs = (url: string): number | undefined =>
  testObserver()?.skippedMs() ?? (Reflect.get(globalThis, skippedKey(url)) as number | undefined);

export const setTestSkippedMs = (url: string, ms: number | undefined): void =>
  void Reflect.set(globalThis, skippedKey(url), ms);

/** What the server of `startSynod` adds to `decision-not-found`: the skipped ms at the request and at the response. */
export interface TestSkips {
  readonly skippedBefore?: number;
  readonly skippedAfter?: number;
}

/** Changes when a test skips time or deletes all data. What a client remembers of Synod is then outdated. */
export const testEpoch = (): number => (Reflect.get(globalThis, epochKey) as number | undefined) ?? 0;

export const beginTestEpoch = (): void => void Reflect.set(globalThis, epochKey, testEpoch() + 1);
