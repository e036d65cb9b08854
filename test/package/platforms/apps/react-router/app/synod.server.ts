import { env } from "cloudflare:workers";
import { Synod } from "synod";

export function synodFor(request: Request): Synod {
  return new Synod(env.SYNOD, { token: env.SYNOD_TOKEN, near: request });
}
