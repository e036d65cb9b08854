/** The rules that the model of the log checks. */

/** The rules that are checked against the observer's records. */
export type Rule =
  | "C2 a chosen value never changes"
  | "P1 a majority promised first"
  | "P4 one value for each slot and ballot"
  /** A slot is closed by a no-op only where the same ballot found a vote above it. */
  | "P3 a no-op stands only below a voted slot"
  /**
   * A ballot proposes a new value only above every slot chosen under a lower ballot. X3 relies on this: once a client's
   * later value is chosen, no earlier one can still appear below it.
   */
  | "P3 new values come last"
  | "validity"
  | "A1-A2 no ballot below the promise is served";
