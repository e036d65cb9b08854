/** The service of "Commit or abort", as a program that keeps running. */
import type { TaughtProgram } from "./bill.ts";

/**
 * Three coordinators take orders whose participants confirm at once. Each also recovers and reports once a minute. Keys
 * expire within seconds instead of a day, so that the counted time has as many expiries as writes.
 */
export const orderService = (ordersPerSecond: number): TaughtProgram => ({
  file: "examples/python/commit.py",
  copies: 3,
  countedMs: Math.max(60_000, 30_000 / ordersPerSecond),
  edit: (text) => `${text.slice(0, text.indexOf('if __name__ == "__main__"'))}
MAY_BEGIN, KEEP = 20, 20
ask = lambda *_: True
began = tidied = time.time()
for order in range(1, 10**9):
    assert run(f"{int(time.time())}-{sys.argv[1]}-{order}", ["http://127.0.0.1"] * 3) == "commit"
    if time.time() >= tidied + 60:
        tidied += 60
        recover()
        report()
    time.sleep(max(0, began + order * ${3 / ordersPerSecond} - time.time()))
`,
});
