/** The services of the demo. Their addresses are reserved for documentation, and their health checks call nothing. */
import type { Synod } from "../../client/index.ts";

interface Instance {
  readonly status: "passing" | "warning" | "critical";
  readonly output: string;
}

const ok = (output: string): Instance => ({ status: "passing", output });

const services: readonly { name: string; port: number; tags: readonly string[]; instances: readonly Instance[] }[] = [
  {
    name: "web",
    port: 8080,
    tags: ["http", "public"],
    instances: [12, 9, 15].map((ms) => ok(`GET /health: 200 in ${ms} ms`)),
  },
  {
    name: "payments",
    port: 8443,
    tags: ["http"],
    instances: [
      ok("GET /health: 200 in 31 ms"),
      { status: "critical", output: "GET /health: 503. All 32 connections to the database are in use." },
    ],
  },
  {
    name: "search",
    port: 9200,
    tags: ["http"],
    instances: [
      ok("The index is up to date."),
      { status: "warning", output: "The disk is 87% full. Indexing stops at 95%." },
    ],
  },
  { name: "postgres", port: 5432, tags: ["primary"], instances: [ok("It accepts connections.")] },
];

const regions = ["wnam", "enam", "weur"];

export async function registerServices(synod: Synod, signal: AbortSignal): Promise<void> {
  const all = services.flatMap(({ instances, ...service }) =>
    instances.map((check, at) => ({ ...service, check, at })),
  );
  await Promise.all(
    all.map(async ({ name, port, tags, check, at }, number) => {
      const instance = `${name}-${at + 1}`;
      const checks = [{ id: `${instance}-health`, name: "Health", kind: "plain", ...check }] as const;
      await synod.register(name, {
        instance,
        address: `192.0.2.${10 + number}`,
        port,
        tags,
        region: regions[at],
        checks,
        ttl: 60,
        signal,
      });
    }),
  );
}
