import { getCloudflareContext } from "@opennextjs/cloudflare";
import { connection } from "next/server";
import { Synod } from "synod";

export async function synodForRequest(): Promise<Synod> {
  // Next.js does not see a call through a binding, so it would render the page during the build.
  await connection();
  const { env, cf } = getCloudflareContext();
  return new Synod(env.SYNOD, { token: env.SYNOD_TOKEN, near: { cf } });
}
