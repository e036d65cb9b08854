/** The requests of each kind of call, in Synod's API and in etcd's. */
import { randomBytes } from "node:crypto";
import type { Api, System } from "../../test/support/measuring/system.ts";
import { freshName, http, requestsOf } from "../http/loads.ts";
import { etcdRegistry, synodRegistry } from "../lookups/registries.ts";

export const calls = ["proposals", "puts", "lookups"] as const;
export type Call = (typeof calls)[number];

const registries = { synod: synodRegistry, etcd: etcdRegistry };
const service = "web";

/** Registers the three instances that each lookup returns. */
export async function registerService({ gateways, language }: System): Promise<void> {
  for (const port of [8_000, 8_001, 8_002]) {
    const instance = { instance: `web-${port}`, address: "127.0.0.1", port, tags: ["blue"], meta: { zone: "a" } };
    const { method, path, body = null } = registries[language].register(service, instance);
    const response = await fetch(`${gateways[0]}${path}`, {
      method,
      body,
      headers: { "content-type": "application/json" },
    });
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  }
}

/** @returns requests in which `freshName` stands for a new id. */
function templatesOf(call: Call, language: Api): readonly string[] {
  if (call !== "lookups") return requestsOf(call === "puts" ? "puts" : "decisions", language);
  const { method, path, body } = registries[language].lookup(service);
  return [http(method, path, body)];
}

/** @returns a function that gives the next request. */
export function requestsFor(call: Call, language: Api): () => string {
  const [templates, prefix] = [templatesOf(call, language), randomBytes(4).toString("hex")];
  let count = 0;
  return () => {
    count += 1;
    const template = templates[count % templates.length] ?? "";
    return call === "proposals" ? template.replaceAll(freshName, prefix + String(count).padStart(8, "0")) : template;
  };
}
