/**
 * Whole applications against Synod. They take minutes, so only the suites `services` and `etcd` run them.
 *
 * They are known to pass with the command `consul` 1.7.3, OpenTofu 1.11.5, Traefik 3.7.1, Prometheus 2.34.0, and
 * Patroni 3.0.2 with PostgreSQL 15. The parts for confd and APISIX only imitate those programs.
 */
import { missing, missingFromConda } from "../services/programs.ts";
import type { Part } from "../services/run.ts";
import { apisixRequests } from "./apisix.ts";
import { confdPoller } from "./confd.ts";
import { consulCommand, openTofu } from "./hashicorp.ts";
import { hostChecks, noGrpc } from "./host-checks.ts";
import { largeBodies } from "./large-bodies.ts";
import { noPatroni, patroni } from "./patroni.ts";
import { consulDiscovery, noConsulDiscovery } from "./prometheus.ts";
import { onSite } from "./site.ts";
import { traefik } from "./traefik.ts";

export const applications: readonly Part[] = [
  { client: "synod check", skipped: () => missing("openssl") ?? noGrpc(), run: onSite(hostChecks) },
  { client: "consul command", skipped: () => missingFromConda("consul"), run: onSite(consulCommand) },
  { client: "opentofu", skipped: () => missingFromConda("tofu", "opentofu"), run: onSite(openTofu) },
  { client: "traefik", skipped: () => missingFromConda("traefik"), run: onSite(traefik) },
  { client: "prometheus consul_sd", skipped: noConsulDiscovery, run: onSite(consulDiscovery) },
  { client: "patroni by consul", skipped: noPatroni, run: onSite(patroni("consul")) },
  { client: "poller like confd", skipped: () => null, run: onSite(confdPoller) },
  { client: "large bodies", skipped: () => missing("curl", "go"), run: onSite(largeBodies) },
];

export const etcdApplications: readonly Part[] = [
  { client: "patroni by etcd3", skipped: noPatroni, run: onSite(patroni("etcd3")) },
  { client: "requests like APISIX's", skipped: () => null, run: onSite(apisixRequests) },
];
