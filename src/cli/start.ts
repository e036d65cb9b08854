/**
 * `synod start`, which is also `npm start`. The launcher in `src/launcher` is loaded only when this command runs, so
 * that the other commands start without it. The demo, which needs the whole library, is loaded only for `--demo`.
 */
import { command } from "./command.ts";

export const start = command({
  name: "start",
  about: "run Synod on this machine, all regions in one process",
  usage: [""],
  flags: {
    port: { value: "PORT", about: "the port of the gateway; 0 lets the system choose (8787)" },
    "base-port": { value: "PORT", about: "the same as --port" },
    host: { value: "ADDRESS", about: "the IP address it listens on (127.0.0.1)" },
    regions: { value: "A,B,C", about: "3 or 5 regions (wnam,enam,weur, or those of the existing data)" },
    data: { value: "DIR", about: "the directory of all data (.synod)" },
    checks: {
      value: "WHERE",
      about: "what health checks and pushes may call: public addresses, or also private ones and this machine (public)",
      offers: ["public", "private"],
    },
    demo: { about: "fill a temporary store with keys, services, a lock, jobs and a running workflow" },
    json: { about: "print one line with url, regions and data when Synod answers" },
  },
  notes: `In the repository: npm start -- [flags]

The installed package takes the runtime (workerd) from SYNOD_WORKERD, from your project, or from ~/.cache/synod
(or XDG_CACHE_HOME). It skips a project's runtime that is too old. If there is none, npm downloads it once.

SYNOD_TOKEN, SYNOD_TOKEN_NEXT, SYNOD_AUDIT, SYNOD_ORIGINS and SYNOD_MASS_EXPIRY_PERCENT,
_LEAST and _HOLD_TTLS in the environment have the same meaning as in a deployment. So have SYNOD_PUBLIC_TIME,
SYNOD_SUBREQUESTS and SYNOD_RENEWALS_WAIT, whose default here is never. Without SYNOD_TOKEN, requests need no token.
That takes SYNOD_OPEN=true if other machines can reach --host, or if the data has had a token.
SYNOD_HOSTS lists the public host names that the server then accepts, separated by commas.
SSL_CERT_FILE names a PEM file with private certificate authorities, for health checks, pushes and JWT issuers.
The log goes to standard error. Exit codes: 2 a wrong flag, 1 any other error.`,
  async run({ values, switches }) {
    const { launch } = await import("../launcher/launch.ts");
    const demo = switches.has("demo") ? (await import("./demo/demo.ts")).runDemo : null;
    await launch(values, switches.has("json"), demo);
    return 0;
  },
});
