/** An app that has only the client, and calls a separate Synod through a service binding. For `bench/start`. */
import { Synod } from "../../src/client/index.ts";

interface Env {
  readonly SYNOD: Fetcher;
  readonly SYNOD_TOKEN: string;
}

export default {
  async fetch(request: Request, env: Env): Promise<Response> {
    const synod = new Synod(env.SYNOD, { token: env.SYNOD_TOKEN, near: request });
    const { value, yours } = await synod.decide("winner", await request.text());
    return Response.json({ value, yours });
  },
};
