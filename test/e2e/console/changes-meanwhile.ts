/** For each confirmation of `writing-buttons.ts`, a change of its object while its dialog is open. */
import { addDead, failAll } from "./dead-jobs.ts";
import type { Fixture } from "./fixture.ts";

export interface Meanwhile {
  /** @param subject the name of the button's row. */
  readonly change: (fixture: Fixture, subject: string) => Promise<unknown>;
  /** What the dialog says instead of writing. Null: its question still holds, and the write goes ahead. */
  readonly says: RegExp | null;
  /** What it says if the user's own lost request could have made the same change. The default is `says`. */
  readonly saysOnRetry?: RegExp | null;
}

export const registersAgain: Meanwhile = {
  async change({ ask }, name) {
    await ask("DELETE", `/services/web/${name}`);
    await ask("PUT", `/services/web/${name}`, { address: "127.0.0.1", port: 80, ttl: 600 });
  },
  says: /has registered again/,
};

export const getsWeight: Meanwhile = {
  change: async ({ ask }, name) => ask("PATCH", `/services/web/${name}`, { weights: { passing: 8 } }),
  says: /weight is now 8/,
};

export const moreJobsDie: Meanwhile = {
  change: async (fixture) => addDead(fixture, "mail", 2, () => "declined"),
  says: /now has 5 dead jobs/,
};

export const jobStarts: Meanwhile = {
  async change({ ask }, id) {
    await ask("POST", `/jobs/${id}/promote`);
    await ask("POST", "/queues/mail/claims", { wait: 30 });
  },
  says: /was waiting, and is now running/,
};

export const jobIsCancelled: Meanwhile = {
  change: async ({ ask }, id) => ask("DELETE", `/jobs/${id}`),
  says: /was waiting, and is now cancelled/,
};

export const scheduleGetsOtherQueue: Meanwhile = {
  change: async ({ ask }) => ask("PUT", "/schedules/yearly", { cron: "@yearly", zone: "UTC", job: { queue: "bills" } }),
  says: /now starts a job in bills/,
};

export const workflowReturns: Meanwhile = {
  change: async ({ ask }) => ask("PUT", "/workflows/order", { steps: { ship: { queue: "ship" } } }),
  says: /works again/,
};

export const cleanUpBegins: Meanwhile = {
  change: async (fixture) => failAll(fixture, "ship", () => "declined"),
  says: /is now cleaning up.*stop its clean-up/,
};

export const runIsCancelled: Meanwhile = {
  change: async ({ ask }, id) => ask("DELETE", `/runs/${id}?clean-up=false`),
  says: /is now cancelled/,
};

export const runIsRetried = (says: RegExp): Meanwhile => ({
  async change({ ask }, id) {
    await ask("DELETE", `/runs/${id}?clean-up=false`);
    await ask("POST", `/runs/${id}/retry`, { force: true });
  },
  says,
});

export const keyChanges: Meanwhile = {
  change: async ({ synod }, key) => synod.put(key, "theirs"),
  says: /changed meanwhile/,
};

export const leaseGetsKey: Meanwhile = {
  change: async ({ synod }, lease) => synod.put("session", "", { lease }),
  says: /1 further key, such as session/,
};

export const waiterGetsLock: Meanwhile = {
  async change({ ask }, name) {
    const { holder } = await ask<{ holder: { token: number } }>("GET", `/locks/${name}`);
    await ask("DELETE", `/locks/${name}/${holder.token}`);
  },
  says: /now holds the lock.*The next in line takes over/,
};

export const permitIsTaken: Meanwhile = {
  change: async ({ synod }, name) => synod.limit(name, { limit: 5, per: 7_200 }),
  says: null,
};

export const tokenIsRotated: Meanwhile = {
  change: async ({ ask }, name) => ask("POST", `/tokens/${name}/rotate`, { overlap: 3_600 }),
  says: /has rotated the token/,
};
