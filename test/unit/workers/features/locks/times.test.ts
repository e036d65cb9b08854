/** The times of a lock if the replica cannot tell them. */
import { expect, it, vi } from "vitest";
import { History } from "../../../../../src/store/engine/history/history.ts";
import { SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { Gateway } from "../../../../support/gateway/permissions.ts";

it("a holder counts from its request once the history is cleared", async () => {
  const gateway = new Gateway();
  const { root, store } = gateway;
  store.driver.semantics = SEMANTICS;
  await root.must("POST /locks/a", { ttl: 600 });
  using _ = vi.spyOn(History.prototype, "timeOf").mockReturnValue(null);
  const { json } = await root.send("GET /locks/a");
  expect(json["holder"]).toMatchObject({ since: expect.any(Number) as number });
});
