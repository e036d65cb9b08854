/**
 * The build of the library puts these functions in the place of those that iOS 16.4 lacks, because the author of a page
 * cannot choose its visitors' browsers. No global changes.
 */

function withResolvers<Result>(): PromiseWithResolvers<Result> {
  let resolve: PromiseWithResolvers<Result>["resolve"] = () => undefined;
  let reject: PromiseWithResolvers<Result>["reject"] = () => undefined;
  const promise = new Promise<Result>((onResult, onError) => {
    resolve = onResult;
    reject = onError;
  });
  return { promise, resolve, reject };
}

function parseUrl(text: string, base?: string): URL | null {
  try {
    return new URL(text, base);
  } catch {
    return null;
  }
}

const isUrl = (text: string): boolean => parseUrl(text) !== null;

/** Prefers the platform's function, which alone leaves no listener on a signal that lives long. */
function anySignal(signals: AbortSignal[]): AbortSignal {
  const platform: Partial<Pick<typeof AbortSignal, "any">> = AbortSignal;
  if (platform.any !== undefined) return platform.any(signals);

  const first = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) first.abort(signal.reason);
    else signal.addEventListener("abort", () => first.abort(signal.reason), { signal: first.signal });
  }
  return first.signal;
}

export {
  anySignal as "AbortSignal.any",
  withResolvers as "Promise.withResolvers",
  isUrl as "URL.canParse",
  parseUrl as "URL.parse",
};
