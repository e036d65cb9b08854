import type { RequestEvent } from "@sveltejs/kit";
import { Synod } from "synod";

export function synodFor({ platform, request }: RequestEvent): Synod {
  if (platform === undefined) throw new Error("the app needs Cloudflare's adapter");
  return new Synod(platform.env.SYNOD, { token: platform.env.SYNOD_TOKEN, near: request });
}
