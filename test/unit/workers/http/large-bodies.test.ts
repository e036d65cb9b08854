/** The large bodies that a gateway handles at once, in virtual time. */
import { expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { LargeBodies } from "../../../../workers/http/bodies/large-bodies.ts";

const MiB = 1024 * 1024;

class Gateway {
  readonly started: PromiseWithResolvers<void>[] = [];
  #now = 0;
  readonly #timers: (() => void)[] = [];
  readonly #bodies = new LargeBodies({ now: () => this.#now, after: (_, then) => this.#timers.push(then) });

  send(...lengths: readonly number[]): void {
    const handle = async (): Promise<void> => {
      const request = Promise.withResolvers<void>();
      this.started.push(request);
      await request.promise;
    };
    for (const length of lengths) Promise.resolve(this.#bodies.within(length, handle)).catch(() => undefined);
  }

  /** @returns the requests that have started. */
  async pass(ms: number): Promise<number> {
    await new Promise((resolve) => setImmediate(resolve));
    this.#now += ms;
    for (const then of this.#timers.splice(0)) then();
    await new Promise((resolve) => setImmediate(resolve));
    return this.started.length;
  }
}

const seven = Array.from({ length: 7 }, () => 2 * MiB);

it("[L17] large bodies wait while 8 MiB are under way, until a request ends or fails", async () => {
  const gateway = new Gateway();
  gateway.send(...seven);
  expect(await gateway.pass(20)).toBe(4);
  gateway.started[0]?.resolve();
  expect(await gateway.pass(20)).toBe(5);
  gateway.started[1]?.reject(new Error("refused"));
  expect(await gateway.pass(20)).toBe(6);
});

it("small bodies, unknown lengths and bodies that no route accepts do not wait", () => {
  const gateway = new Gateway();
  gateway.send(...seven, limits.largeBodyBytes + 1, 4 * MiB);
  expect(gateway.started).toHaveLength(4);
  gateway.send(0, NaN, limits.largeBodyBytes, 4 * MiB + 1);
  expect(gateway.started).toHaveLength(8);
});

it.each([1, -1])("requests that never end keep others out for only 5 s, with a clock in direction %i", async (sign) => {
  const gateway = new Gateway();
  gateway.send(...seven);
  expect([await gateway.pass(sign * 4_999), await gateway.pass(sign)]).toEqual([4, 7]);
});
