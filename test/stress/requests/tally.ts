/** What a run has reached, and its failures. */
import type { Reply } from "./http.ts";

export class Tally {
  requests = 0;
  /** The requests that were still waiting when the driver left, so that it could not judge their responses. */
  unjudged = 0;
  searchedFields = 0;
  limits = 0;
  /** How often each failure occurred, by its title. */
  readonly failures: Map<string, number> = new Map();
  readonly #called = new Set<string>();
  readonly #succeeded = new Set<string>();
  readonly #limitedStatuses = new Set<number>();
  readonly #print: (failure: string) => void;

  constructor(print: (failure: string) => void) {
    this.#print = print;
  }

  count(route: string, { status }: Reply, isLimited: boolean): void {
    this.requests += 1;
    if (status === 0) this.unjudged += 1;
    this.#called.add(route);
    if (status >= 200 && status < 300) this.#succeeded.add(route);
    if (isLimited) this.#limitedStatuses.add(status);
  }

  /** Prints only the first failures with one title, because one fault often fails hundreds of requests. */
  fail(title: string, detail: () => string): void {
    const count = (this.failures.get(title) ?? 0) + 1;
    this.failures.set(title, count);
    if (count <= 2) this.#print(`${title}\n  ${detail()}`);
  }

  /** @returns what a whole run should have reached, but has not. */
  gaps(routes: readonly string[]): readonly string[] {
    const renewals = ["PUT /leases/{id}", "PUT /locks/{name}/{token}"];
    return [
      ...routes.filter((route) => !this.#called.has(route)).map((route) => `${route} was never called`),
      ...renewals.filter((route) => !this.#succeeded.has(route)).map((route) => `${route} never succeeded`),
      ...[200, 403]
        .filter((status) => !this.#limitedStatuses.has(status))
        .map((status) => `the limited token never got ${status}`),
      ...(this.limits === 0 ? ["no limit was found"] : []),
    ];
  }

  summary(): string {
    const routes = `${this.#called.size} routes, of which ${this.#succeeded.size} succeeded`;
    const limits = `${this.limits} limits in ${this.searchedFields} fields`;
    return `${this.requests} generated requests to ${routes}. ${this.unjudged} requests kept waiting. ${limits}`;
  }
}
