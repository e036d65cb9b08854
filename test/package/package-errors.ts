/** Programs for `package.test.ts` that fail with the installed package. Each failing call is in the function `save`. */

/** Nobody awaits the call, and it shares its request. */
export const failingScript = `import { Synod } from "synod";
const synod = new Synod({ url: process.env.SYNOD_URL, token: process.env.SYNOD_TOKEN });
function save() { synod.put("other", "1"); synod.put("missing", "1", { if: "present" }); }
save();
`;

/** Responds with the stack of a failed call, and with what the hook has got for a handler that throws. */
export const failingWorker = `import { Synod } from "synod";
import { jobs, local } from "synod/worker";
export * from "synod/worker";
export const Jobs = jobs(
  { mail: { attempts: 1, handler: () => { throw new Error("no mailbox"); } } },
  { onFailure: ({ error, ...failure }) => { failures.push({ ...failure, message: error.message }); } },
);
const failures = [];
function save(synod) { return synod.put("missing", "1", { if: "present" }); }
export default {
  async fetch(request, env, ctx) {
    const synod = new Synod(local(env, ctx));
    const stack = await save(synod).catch((error) => error.stack);
    await synod.job((await synod.enqueue("mail", 1)).id, { wait: 60 });
    return Response.json({ stack, failures });
  },
};
`;
