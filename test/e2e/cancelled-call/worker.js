// A call that is cancelled just as it reaches a Durable Object stops all timers of that object. This Worker uses no code
// of Synod. Request `/start?name=a`, wait 300 ms, and request `/count?name=a`. That returns 2, or 0 with the fault.
import { DurableObject } from "cloudflare:workers";

export class Sleeper extends DurableObject {
  fired = 0;
  setTimer(ms) {
    setTimeout(() => (this.fired += 1), ms);
  }
  count() {
    return this.fired;
  }
}

export default {
  async fetch(request, env, ctx) {
    const { pathname, searchParams } = new URL(request.url);
    const sleeper = env.SLEEPER.getByName(searchParams.get("name"));
    if (pathname === "/count") {
      await sleeper.setTimer(0);
      await scheduler.wait(100);
      return Response.json(await sleeper.count());
    }

    await sleeper.setTimer(200);
    // The request ends with this pause, so the call that follows it is cancelled at once.
    const pause = scheduler.wait(20);
    ctx.waitUntil(pause);
    const call = pause.then(() => sleeper.count());
    if (searchParams.has("keep")) ctx.waitUntil(call);
    return new Response();
  },
};
