/** What `worker/app.ts` has seen of one request. `GET /visits` returns these records by the requests' paths. */
export interface Visit {
  /** The visitor has left while the route was running. */
  hasLeft: boolean;
  /** The visitor has left at a moment at which the library must keep the route running. */
  mustFinish: boolean;
  /** The route's result, or the text of its error. It is missing while the route runs, and if it was cancelled. */
  result?: unknown;
}

export type Visits = Readonly<Record<string, Visit>>;
