/** Small apps whose live data stays constant. Most names are used once, so a row that outlives its name shows. */
import { times } from "../run.ts";
import type { Deployment } from "./deployment.ts";

/** The requests of one round. The objects are evicted after each round. */
export type Round = (number: number) => Promise<unknown>;

/** Creates the app's permanent data. @param roundSeconds the time from one round to the next. */
export type App = (deployment: Deployment, roundSeconds: number) => Promise<Round>;

interface Lock {
  readonly token: number;
}

interface Claim {
  readonly jobs: readonly { readonly id: string; readonly token: number }[];
}

/** Uses every feature in each round. */
const mixed: App = async (deployment, roundSeconds) => {
  const instance = { address: "127.0.0.1", port: 8080 };
  await deployment.send("PUT", "/schedules/report", { every: roundSeconds, job: { queue: "work" } });
  return async (number) => {
    const operations = times(60, (at) => ({ put: { key: `settings/${at}`, value: String(number) } }));
    await deployment.send("POST", "/batch", { operations }, { "idempotency-key": `settings-${number}` });
    await deployment.send("PUT", `/kv/sessions/${number}?ttl=60`, "user");
    const { token } = await deployment.send<Lock>("POST", `/locks/order-${number}`, { ttl: 30 });
    await deployment.send("PUT", `/locks/order-${number}/${token}`);
    await deployment.send("DELETE", `/locks/order-${number}/${token}`);
    await deployment.send("PUT", `/services/web/instance-${number}`, { ...instance, ttl: 60 });
    await deployment.send("POST", `/limits/user-${number}`, { limit: 10, per: 60 });
    await deployment.send("POST", "/queues/work/jobs", { key: `order-${number}`, attempts: 1 });
    const { jobs } = await deployment.send<Claim>("POST", "/queues/work/claims", { max: 10 });
    const ending = number % 4 === 0 ? { failed: { message: "declined" } } : { done: true };
    const attempts = jobs.map((job) => ({ id: job.id, token: job.token, ...ending }));
    await deployment.send("POST", "/attempts", { attempts });
  };
};

/** Has ten keys, and renews one lease. It makes no new revisions, so its history never expires. */
const renewing: App = async (deployment, roundSeconds) => {
  for (let at = 0; at < 10; at += 1) await deployment.send("PUT", `/kv/settings/${at}`, "on");
  await deployment.send("POST", "/leases", { id: "7", ttl: 100 * roundSeconds });
  return async () => deployment.send("PUT", "/leases/7");
};

export const apps = { mixed, renewing };
