/** Deletes the namespace of a deployment on virtual time, and searches for what is left. */
import type { NodeSql } from "../../../../support/node-sql.ts";
import type { Deployment, Gateway } from "../regions/deployment.ts";

const withCheckers = { CHECKER: { idFromName: (): void => undefined } };

export const deleteNamespace = async (gateway: Gateway): Promise<Response> =>
  gateway.fetch(new Request("http://synod.test/namespaces/n?confirm=n", { method: "DELETE" }), withCheckers);

const textsIn = (sql: NodeSql): readonly string[] =>
  sql
    .all("SELECT name FROM sqlite_master WHERE type = 'table'")
    .flatMap(({ name }) => sql.all(`SELECT * FROM ${String(name)}`))
    .flatMap((row) => Object.values(row))
    .map((value) => (value instanceof Uint8Array ? Buffer.from(value).toString() : String(value)));

/** The objects that store a value that begins with `marker`, also in base64. */
export function holdersOf(deployment: Deployment, marker: string): readonly string[] {
  const forms = [marker, btoa(marker).slice(0, -4)];
  const holds = (sql: NodeSql): boolean => textsIn(sql).some((text) => forms.some((form) => text.includes(form)));
  return [...deployment.databases].filter(([, sql]) => holds(sql)).map(([name]) => name);
}
