// The app's own Worker. Only it has a token that may propose, so every purchase must pass its checks.
import { Synod } from "synod";

/**
 * @typedef {object} Env
 * @property {string} SYNOD_URL
 * @property {string} PAGE_TOKEN The shared token, which may only read.
 * @property {string} WORKER_TOKEN The secret token, which may propose.
 * @property {number} CLOSES_AT The end of the sale, in milliseconds since 1970.
 * @property {{ fetch: typeof fetch }} ASSETS The page and the library.
 */

/** @param {number} status @param {string} text */
const reply = (status, text) => new Response(text, { status });

/** @param {Request} request @param {Env} env */
async function buy(request, env) {
  // A real app takes the buyer's id and name from its login, and not from the request.
  const buyerId = request.headers.get("buyer-id") ?? undefined;
  const name = (await request.text()).trim();
  if (name === "" || name.length > 40) return reply(400, "Enter a name of 1 to 40 characters.");

  const synod = new Synod(env.SYNOD_URL, { token: env.WORKER_TOKEN });
  // The page's countdown binds nobody, because a visitor can send this request at any time.
  const { latest } = await synod.now();
  const isLate = latest >= env.CLOSES_AT;
  // A proposal cannot change a chosen value. So once the ticket is sold, a late click only learns the result.
  if (isLate && (await synod.decision("ticket")) === null) return reply(403, "Too late: the sale has closed.");

  // With the key, a buyer who clicks again after a lost response still gets `yours`.
  // The name would be a bad key, because two buyers with the same name would both win.
  const { yours } = await synod.decide("ticket", name, { idempotencyKey: buyerId });
  return yours ? reply(200, "The ticket is yours.") : reply(409, "Someone else was faster.");
}

export default {
  /** @param {Request} request @param {Env} env */
  async fetch(request, env) {
    const route = `${request.method} ${new URL(request.url).pathname}`;
    if (route === "GET /sale") return Response.json({ url: env.SYNOD_URL, token: env.PAGE_TOKEN, closesAt: env.CLOSES_AT });
    if (route !== "POST /buy") return env.ASSETS.fetch(request);
    try {
      return await buy(request, env);
    } catch (error) {
      console.error(error);
      return reply(503, "The result is unknown. Click again to learn it.");
    }
  },
};
