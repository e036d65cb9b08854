/** Infers from an instance's failed calls which other calls would fail there (SPEC S17). */

/** A pattern that must widen more often is not that of one route. This bounds the calls that a dead instance fails. */
const mostWidenings = 2;

/** A segment with a digit counts as an id. So `GET /charges/7?full` and `GET /charges/8` have the same endpoint. */
export function endpointOf(method: string, path: string): string {
  const segments = path.replace(/[?#].*/s, "").split("/");
  return `${method.toUpperCase()} ${segments.map((one) => (/\d/.test(one) ? "0" : one)).join("/")}`;
}

/** The method, the segments, and a mark for the end of the path. */
const partsOf = (endpoint: string): readonly string[] => [...endpoint.split("/"), "/"];

/** What the failed calls have in common. After `GET /users/ann` and `GET /users/bob`, that is `GET /users/ANY`. */
export class FailedCalls {
  /** Null matches any part. */
  #pattern: readonly (string | null)[];
  #widenings = 0;

  constructor(endpoint: string) {
    this.#pattern = partsOf(endpoint);
  }

  includes(endpoint: string): boolean {
    if (this.#widenings > mostWidenings) return true;
    const parts = partsOf(endpoint);
    return this.#pattern.every((part, at) => part === null || part === parts[at]);
  }

  add(endpoint: string): void {
    if (this.includes(endpoint)) return;
    const parts = partsOf(endpoint);
    this.#pattern = this.#pattern.map((part, at) => (part === parts[at] ? part : null));
    this.#widenings += 1;
  }
}
