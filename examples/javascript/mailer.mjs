// mailer.mjs: if the handler throws, the job is tried again.
import { synod } from "./connect.mjs";

await synod.work("mail", { concurrency: 4 }, async ({ data }) => console.log(`sent to ${data.userId}`)).finished;
