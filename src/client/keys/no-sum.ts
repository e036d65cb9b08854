/** What `transaction.add` returns. `undefined` would silently become a key such as `order/undefined`. Upholds G62. */
import { refusingConversion } from "../arguments/misreadings.ts";
import { invalid } from "../error.ts";

const message =
  "transaction.add returns no sum, because it adds only at the commit: " +
  "read the counter with transaction.get, and write the sum with transaction.put";

export class NoSum {
  static {
    refusingConversion(message)(this.prototype);
  }

  readonly #isWorking: () => boolean;

  /** @param isWorking tells whether the transaction's function still runs. */
  constructor(isWorking: () => boolean) {
    this.#isWorking = isWorking;
  }

  /** The function may return this object by chance, as with `keys.map(...)`. So JSON may leave it out after that. */
  toJSON(): undefined {
    if (this.#isWorking()) throw invalid(message);
  }
}
