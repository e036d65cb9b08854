/** A separate Synod, and the handlers of apps that all have a queue `mail`. A test binds two of those apps to Synod. */
import { WorkerEntrypoint } from "cloudflare:workers";
import type { Binding } from "../../../../src/client/index.ts";
import type { Given } from "../../../../workers/defaults.ts";
import { jobs } from "../../../../workers/package.ts";

export { Acceptor, Checker, Clock, default, Replica } from "../../../../workers/package.ts";

type Env = Given & { readonly SYNOD: Binding };

const synod = (env: Env) => ({ binding: env.SYNOD, token: env.SYNOD_TOKEN });
const ofShop = { synod, namespaces: ["default", "shop-*"] };

export const Production = jobs({ mail: () => "production", report: () => "production" }, ofShop);
export const Staging = jobs({ mail: () => "staging" }, ofShop);
export const Blog = jobs({ mail: () => "blog" }, { synod, namespaces: ["blog"] });

export class Broken extends WorkerEntrypoint {
  override fetch(): Response {
    throw new Error("this app does not start");
  }
}
