/** The client library in Node against a real Synod, with faults between them. One Synod serves all of these files. */
import "./client/keys.ts";
import "./client/calls.ts";
import "./client/counters.ts";
import "./client/once.ts";
import "./client/job-examples.ts";
import "./client/jobs.ts";
import "./client/late-copies.ts";
import "./client/leases.ts";
import "./client/locks.ts";
import "./client/page-data.ts";
import "./client/reads.ts";
import "./client/registrations.ts";
import "./client/settings.ts";
import "./client/sharing.ts";
import "./client/watches.ts";
import "./client/process.ts";
