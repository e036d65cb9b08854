/** `npm run bench -- NAME`: the list of benchmarks. Each explains its method and its flags with `--help`. */
import { node, runMenu } from "../scripts/menu.ts";

const entry = (args: string, summary: string) => ({ summary, command: node(args) });

runMenu("bench", {
  writes: entry("bench/writes.ts", "decisions, puts and batches per second, beside etcd"),
  library: entry("bench/library.ts", "other calls per second through the library, beside etcd3 and BullMQ"),
  http: entry("bench/http.ts", "requests per second over HTTP and through the gRPC bridge, beside etcd"),
  lookups: entry("bench/lookups.ts", "lookups, undecided ids and the time over HTTP, beside etcd and Consul"),
  prefer: entry("bench/prefer.ts", "the time of a lookup, a pick and a fetch, with and without the option prefer"),
  checks: entry("bench/checks.ts", "how late 5,000 real health checks run"),
  jobs: entry("bench/jobs.ts", "jobs per second, beside BullMQ"),
  latency: entry("bench/latency.ts", "proposals in three regions and from Sydney, and all calls in five, beside etcd"),
  outage: entry("bench/outage.ts", "how long callers wait when a region or a replica hangs, beside etcd"),
  cold: entry("bench/cold.ts", "new gateways, sleeping objects, far cities and crowds, in virtual time"),
  capacity: entry("bench/capacity.ts", "what one namespace takes in a model of Cloudflare, in virtual time"),
  clock: entry("bench/clock.ts", "the error and the bill of a page's clock, beside Cristian's method, in virtual time"),
  bursts: entry("bench/bursts.ts", "many writes at once: beside etcd, and over a slow line"),
  overload: entry("bench/overload.ts", "fixed rates beyond the capacity, a pause and a burst, beside etcd"),
  expiry: entry("bench/expiry.ts", "many keys, leases or instances that end together, beside etcd"),
  features: entry("bench/features.ts", "features through the library, HTTP and the command, at two sizes"),
  calls: entry("bench/calls.ts", "a long list of decisions and a handover of synod lock, beside etcd"),
  versions: entry("bench/versions.ts", "this checkout beside another one"),
  scorecard: entry("bench/scorecard.ts", "whether any case is worse than in the last release, in virtual time"),
  start: entry("bench/start.ts", "new isolates and the start of the command, optionally beside the last release"),
  doctor: entry("bench/doctor.ts", "whether synod doctor --measure finds known delays and a wrong clock"),
  growth: entry("bench/growth.ts", "how latency and size grow with keys, values, watchers and the log"),
  age: entry("bench/age.ts", "rows and calls of a small app at two ages, in virtual time"),
  fleet: entry("bench/fleet.ts", "10,000 service instances, in virtual time"),
  backup: entry("bench/backup.ts", "backup and restore of a million keys, beside etcd"),
  decisions: entry("--max-old-space-size=128 bench/decisions.ts", "a scheduled backup and a move of many decisions"),
  namespaces: entry(
    "--expose-gc --no-concurrent-array-buffer-sweeping bench/namespaces.ts",
    "scheduled backups of many small or large namespaces, in virtual time",
  ),
  limits: entry("--max-old-space-size=96 bench/limits.ts", "the processor time of requests at their limits"),
  readers: entry("bench/readers.ts", "what slow and stalled readers do to other clients, in virtual time"),
  memory: entry("bench/memory.ts", "the memory of a store with a million keys"),
  publish: entry("bench/publish.ts", "runs what the manual shows, and writes its tables and charts"),
});
