import type { H3Event } from "h3";
import { Synod } from "synod";

export function synodFor(event: H3Event): Synod {
  const { env, request } = event.context.cloudflare;
  return new Synod(env.SYNOD, { token: env.SYNOD_TOKEN, near: request });
}
