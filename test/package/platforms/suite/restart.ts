/** The case that every runtime, bundler and framework must pass. */
import { codeOf, same, type Cases } from "./fixture.ts";

export const restart: Cases = {
  async "a decision and a lock survive a restart of the server"({ client, other, control }) {
    const first = await client.decide("order", "shipped");
    await using lock = await client.lock("order", { ttl: 60 });
    await control.restart("kept");

    const second = await client.decide("order", "cancelled");
    same([first.yours, second.yours, second.value], [true, false, "shipped"]);
    same(await codeOf(other.lock("order")), "lock-held");
    await lock.put("order", second.value);
    same(await lock.release(), true);
  },
};
