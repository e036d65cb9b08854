/** Every button of the console that writes, with the data that makes it appear. `clicks.ts` checks that none is missing. */
import type { ClaimJson } from "../../../src/client/json-types.ts";
import * as meanwhile from "./changes-meanwhile.ts";
import { addDead, failAll } from "./dead-jobs.ts";
import type { Fixture } from "./fixture.ts";

interface Button {
  /** The source of the button, in `console/views`. */
  readonly file: string;
  readonly label: string;
  /** Creates the data, and shows the page. @returns the name of the first button's row. */
  readonly prepare: (fixture: Fixture) => Promise<string>;
  /** Fills in the dialog. */
  readonly fill?: (fixture: Fixture) => Promise<unknown>;
  /** The route takes no idempotency key. */
  readonly isUnkeyed?: true;
  /** The button that repeats a write after a lost response, if that is not Retry. */
  readonly repeatedBy?: string;
  /** Replaces that click, for a write that cannot simply be repeated. It follows the advice until the job is done. */
  readonly recover?: (fixture: Fixture) => Promise<void>;
}

/** `direct` and `dialog` are an `Action`, without and with a question. `form` has `useWriter`. */
export type WritingButton = Button &
  ({ readonly kind: "direct" | "form" } | { readonly kind: "dialog"; readonly meanwhile: meanwhile.Meanwhile });

type Prepare = WritingButton["prepare"];
type Named = { readonly id: string };

/** @param create returns the name of the resource to show. */
const page =
  (view: string, create: (fixture: Fixture) => Promise<string>): Prepare =>
  async (fixture) => {
    const name = await create(fixture);
    await fixture.show(`${view}/${name}`);
    return name;
  };

const firstRow = async ({ rows }: Fixture): Promise<string> => rows.first().locator(".code").first().innerText();

const instances =
  (inMaintenance: boolean): Prepare =>
  async (fixture) => {
    for (const name of ["web-0", "web-1", "web-2"]) {
      await fixture.ask("PUT", `/services/web/${name}`, { address: "10.0.0.1", port: 80, ttl: 600 });
      if (inMaintenance) await fixture.ask("PUT", `/services/web/${name}/maintenance`, { reason: "repair" });
    }
    await fixture.show("services/web");
    return firstRow(fixture);
  };

const queue = (isPaused: boolean): Prepare =>
  page("queues", async (fixture) => {
    await addDead(fixture, "mail", 3, () => "declined");
    if (isPaused) await fixture.ask("POST", "/queues/mail/pause");
    return "mail";
  });

const schedule = (isPaused: boolean): Prepare =>
  page("schedules", async ({ ask }) => {
    await ask("PUT", "/schedules/yearly", { cron: "@yearly", zone: "UTC", job: { queue: "reports" } });
    if (isPaused) await ask("POST", "/schedules/yearly/pause");
    return "yearly";
  });

const orphanedSchedule = page("schedules", async ({ ask }) => {
  await ask("PUT", "/workflows/order", { steps: { ship: { queue: "ship" } } });
  await ask("PUT", "/schedules/yearly", { cron: "@yearly", zone: "UTC", run: { workflow: "order" } });
  await ask("DELETE", "/workflows/order");
  return "yearly";
});

/** Hides the holder's button, so that the first one belongs to the entry that waits. */
async function lockWithWaiter(fixture: Fixture): Promise<string> {
  const { ask, show, rows, button } = fixture;
  await ask("POST", "/locks/deploy", { ttl: 600 });
  void ask("POST", "/locks/deploy", { ttl: 600, wait: 60 }).catch(() => undefined);
  await show("locks/deploy");
  await rows.nth(1).waitFor();
  await button("Remove")
    .first()
    .evaluate((one) => one.setAttribute("hidden", ""));
  return "deploy";
}

const run = (step: object, fails = false): Prepare =>
  page("runs", async (fixture) => {
    await fixture.ask("PUT", "/workflows/order", { steps: { ship: step } });
    const { id } = await fixture.ask<Named>("POST", "/workflows/order/runs", {});
    if (fails) await failAll(fixture, "ship", () => "declined");
    return id;
  });

/** @param cleansUp how the run has been cancelled, if it has. */
const saga = (cleansUp?: boolean): Prepare =>
  page("runs", async ({ ask }) => {
    const steps = { ship: { queue: "ship" }, refund: { queue: "refund", onFailure: true } };
    await ask("PUT", "/workflows/order", { steps });
    const { id } = await ask<Named>("POST", "/workflows/order/runs", {});
    if (cleansUp !== undefined) await ask("DELETE", `/runs/${id}?clean-up=${cleansUp}`);
    return id;
  });

const delayedJob = page(
  "jobs",
  async ({ ask }) => (await ask<Named>("POST", "/queues/mail/jobs", { delay: 3_600 })).id,
);

const failedJob = page("jobs", async ({ ask }) => {
  const { id } = await ask<Named>("POST", "/queues/mail/jobs", {});
  const [job] = (await ask<ClaimJson>("POST", "/queues/mail/claims", {})).jobs;
  await ask("POST", "/attempts", { attempts: [{ id, token: job?.token, failed: { message: "busy", after: 3_600 } }] });
  return id;
});

const counter = page("keys", async ({ synod }) => {
  for (const value of ["9", "10"]) await synod.put("stock", value);
  return "stock";
});

const token = page("tokens", async ({ ask, namespace }) => {
  await ask("POST", "/tokens", { name: namespace, rules: [{ ns: namespace, on: "keys", may: ["read"] }] });
  return namespace;
});

async function edit(fixture: Fixture): Promise<string> {
  const name = await counter(fixture);
  await fixture.button("Edit").click();
  await fixture.page.locator("textarea").fill("mine");
  return name;
}

async function filteredQueue(fixture: Fixture): Promise<string> {
  const subject = await queue(false)(fixture);
  await fixture.page.getByRole("searchbox").fill("no such job");
  return subject;
}

export const writingButtons: readonly WritingButton[] = [
  { file: "maintenance.tsx", label: "End maintenance", kind: "direct", prepare: instances(true) },
  {
    file: "maintenance.tsx",
    label: "Start maintenance",
    kind: "dialog",
    meanwhile: meanwhile.registersAgain,
    prepare: instances(false),
  },
  {
    ...{
      file: "edit-instance.tsx",
      label: "Change",
      kind: "dialog",
      meanwhile: meanwhile.getsWeight,
      prepare: instances(false),
    },
    fill: async (fixture) => fixture.page.getByLabel("Weight (0").fill("5"),
  },
  { file: "jobs/queues.tsx", label: "Pause queue", kind: "direct", prepare: queue(false) },
  { file: "jobs/queues.tsx", label: "Resume queue", kind: "direct", prepare: queue(true) },
  {
    file: "jobs/queues.tsx",
    label: "Delete all",
    kind: "dialog",
    meanwhile: meanwhile.moreJobsDie,
    prepare: queue(false),
  },
  {
    file: "jobs/queues.tsx",
    label: "Retry all",
    kind: "dialog",
    meanwhile: meanwhile.moreJobsDie,
    prepare: queue(false),
  },
  {
    file: "jobs/queues.tsx",
    label: "Delete all (unfiltered)",
    kind: "dialog",
    meanwhile: meanwhile.moreJobsDie,
    prepare: filteredQueue,
  },
  {
    file: "jobs/queues.tsx",
    label: "Retry all (unfiltered)",
    kind: "dialog",
    meanwhile: meanwhile.moreJobsDie,
    prepare: filteredQueue,
  },
  {
    ...{ file: "jobs/job.tsx", label: "Retry", kind: "direct" },
    prepare: async (fixture) => queue(false)(fixture).then(async () => firstRow(fixture)),
  },
  { file: "jobs/job.tsx", label: "Cancel job", kind: "dialog", meanwhile: meanwhile.jobStarts, prepare: delayedJob },
  {
    file: "jobs/waiting.tsx",
    label: "Run now",
    kind: "dialog",
    meanwhile: meanwhile.jobIsCancelled,
    prepare: delayedJob,
  },
  { file: "jobs/waiting.tsx", label: "Try now", kind: "direct", prepare: failedJob },
  { file: "jobs/schedules.tsx", label: "Pause schedule", kind: "direct", prepare: schedule(false) },
  { file: "jobs/schedules.tsx", label: "Resume schedule", kind: "direct", prepare: schedule(true) },
  {
    file: "jobs/schedules.tsx",
    label: "Delete schedule",
    kind: "dialog",
    meanwhile: meanwhile.workflowReturns,
    prepare: orphanedSchedule,
  },
  {
    file: "jobs/start-now.tsx",
    label: "Start now",
    kind: "dialog",
    meanwhile: meanwhile.scheduleGetsOtherQueue,
    prepare: schedule(false),
  },
  {
    file: "jobs/cancel-run.tsx",
    label: "Cancel run",
    kind: "dialog",
    meanwhile: { ...meanwhile.runIsCancelled, saysOnRetry: null },
    prepare: run({ queue: "ship" }),
  },
  {
    file: "jobs/cancel-run.tsx",
    label: "Cancel and clean up",
    kind: "dialog",
    meanwhile: meanwhile.runIsCancelled,
    prepare: saga(),
  },
  {
    file: "jobs/cancel-run.tsx",
    label: "Cancel without clean-up",
    kind: "dialog",
    meanwhile: meanwhile.cleanUpBegins,
    prepare: saga(),
  },
  {
    file: "jobs/cancel-run.tsx",
    label: "Clean up",
    kind: "dialog",
    meanwhile: meanwhile.runIsRetried(/was cancelled, and is now running/),
    prepare: saga(false),
  },
  {
    file: "jobs/cancel-run.tsx",
    label: "Stop the clean-up",
    kind: "dialog",
    meanwhile: meanwhile.runIsRetried(/was cleaning up, and is now running/),
    prepare: saga(true),
  },
  {
    file: "jobs/retry-run.tsx",
    label: "Retry run",
    kind: "dialog",
    meanwhile: meanwhile.runIsRetried(/it was retried/),
    prepare: run({ queue: "ship" }, true),
  },
  {
    file: "jobs/send-event.tsx",
    label: "Send the event",
    kind: "dialog",
    prepare: run({ event: "paid" }),
    meanwhile: { ...meanwhile.runIsCancelled, says: /no longer waits, and is now cancelled/ },
    fill: async (fixture) => fixture.page.getByLabel("Data (JSON)").fill("1"),
  },
  { file: "keys/counter.tsx", label: "Add", kind: "direct", prepare: counter },
  { file: "keys/key.tsx", label: "Delete", kind: "dialog", meanwhile: meanwhile.keyChanges, prepare: counter },
  { file: "keys/history.tsx", label: "Restore", kind: "dialog", meanwhile: meanwhile.keyChanges, prepare: counter },
  { file: "keys/editor.tsx", label: "Save", kind: "form", prepare: edit },
  {
    ...{ file: "keys/editor.tsx", label: "Save over it", kind: "form" },
    async prepare(fixture) {
      const name = await edit(fixture);
      await fixture.synod.put(name, "theirs");
      await fixture.button("Save").click();
      await fixture.sees("Stored now");
      return name;
    },
  },
  {
    ...{ file: "keys/editor.tsx", label: "Create it again", kind: "form" },
    async prepare(fixture) {
      const name = await edit(fixture);
      await fixture.synod.delete(name);
      await fixture.button("Save").click();
      await fixture.sees("Stored now");
      return name;
    },
  },
  {
    ...{ file: "locks.tsx", label: "Remove", kind: "dialog", meanwhile: meanwhile.waiterGetsLock },
    prepare: lockWithWaiter,
  },
  {
    ...{ file: "leases.tsx", label: "Revoke", kind: "dialog", meanwhile: meanwhile.leaseGetsKey },
    prepare: page("leases", async ({ ask }) => ask("POST", "/leases", { id: "7", ttl: 600 }).then(() => "7")),
  },
  {
    ...{ file: "rate-limits.tsx", label: "Reset", kind: "dialog", meanwhile: meanwhile.permitIsTaken },
    async prepare(fixture) {
      for (const name of ["ada", "grace"]) await fixture.synod.limit(name, { limit: 5, per: 7_200 });
      await fixture.show("limits");
      return firstRow(fixture);
    },
  },
  {
    ...{
      file: "tokens/actions.tsx",
      label: "Rotate",
      kind: "dialog",
      meanwhile: { ...meanwhile.tokenIsRotated, saysOnRetry: /A third secret/ },
      isUnkeyed: true,
      prepare: token,
    },
    fill: async (fixture) => fixture.page.getByLabel("The present secret stops working").selectOption("3600"),
    async recover({ page: tab, button }) {
      await button("Retry").click();
      await tab.getByText('Tick "Replace the newer"').waitFor();
      await tab.getByLabel("Replace the newer").check();
      await button("Retry").click();
      await button("I have saved it").waitFor();
    },
  },
  {
    file: "tokens/actions.tsx",
    label: "Revoke",
    kind: "dialog",
    meanwhile: meanwhile.tokenIsRotated,
    isUnkeyed: true,
    prepare: token,
  },
  {
    ...{ file: "tokens/new-token.tsx", label: "Create", kind: "form", isUnkeyed: true },
    async prepare(fixture) {
      await fixture.show("new-token");
      await fixture.page.getByLabel("Name", { exact: true }).fill(fixture.namespace);
      return fixture.namespace;
    },
    async recover({ page: tab, button }) {
      await tab.getByRole("alert").getByRole("link").click();
      await button("Rotate").click();
      await tab.getByRole("combobox").selectOption("0");
      await button("Rotate", tab.getByRole("dialog")).click();
      await button("I have saved it").waitFor();
    },
  },
  {
    ...{ file: "decisions/proposal.tsx", label: "Propose", kind: "form", repeatedBy: "Propose" },
    async prepare(fixture) {
      await fixture.show("decisions");
      await fixture.page.getByRole("textbox", { name: "Id", exact: true }).fill("lunch");
      await fixture.page.getByRole("textbox", { name: "Value" }).fill("soup");
      return "lunch";
    },
  },
  {
    ...{ file: "decisions/switches.tsx", label: "Hang weur", kind: "form", isUnkeyed: true },
    prepare: async ({ show }) => show("decisions").then(() => "weur"),
    recover: async ({ page: tab }) => tab.getByRole("switch", { name: "Hang weur", checked: true }).waitFor(),
  },
];
