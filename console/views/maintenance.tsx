/** The button that starts or ends the maintenance of an instance. */
import type { VNode } from "preact";
import type { InstanceJson, LookupJson } from "../../src/client/json-types.ts";
import { Action } from "../parts/action.tsx";
import { jsonBody } from "../state/api.ts";
import { capitalized } from "../state/format.ts";
import { path, type Name } from "../state/names.ts";
import type { Get } from "../state/writes.ts";

interface Props {
  readonly service: Name;
  readonly instance: InstanceJson;
  /** The server's count of the service's healthy instances, if it is known. */
  readonly healthy: number | undefined;
}

/** The reason of the instance's own maintenance, if it has one. That of its node cannot be ended here. */
const reasonOf = ({ checks }: InstanceJson): string | undefined =>
  checks.find(({ id }) => id.startsWith("_service_maintenance"))?.output;

const lastOne = "it is the last healthy instance, so lookups will find none";

export function Maintenance({ service, instance: seen, healthy }: Props): VNode {
  const { instance } = seen;
  const at = path`/services/${service}/${instance}`;
  const isLast = healthy === 1 && seen.status !== "critical";

  async function findChange(get: Get): Promise<string | null> {
    const now = await get<InstanceJson>(at);
    if (now.createRevision !== seen.createRevision) return "the instance has registered again";
    if (reasonOf(now) !== reasonOf(seen)) return "someone else has changed its maintenance";
    if (isLast || now.status === "critical") return null;
    const { instances } = await get<LookupJson>(`${path`/services/${service}`}?limit=2`);
    return instances.length === 1 ? lastOne : null;
  }

  return reasonOf(seen) === undefined ? (
    <Action
      label="Start maintenance"
      subject={instance}
      {...(isLast && { kind: "danger" })}
      request={{ method: "PUT", path: `${at}/maintenance`, ...jsonBody({ reason: "Started in the console" }) }}
      findChange={findChange}
      question={
        <>
          Lookups of healthy instances will leave out {instance} until its maintenance ends.{" "}
          {isLast && <strong>{capitalized(lastOne)}.</strong>}
        </>
      }
      done="The maintenance has started"
    />
  ) : (
    <Action
      label="End maintenance"
      subject={instance}
      request={{ method: "DELETE", path: `${at}/maintenance` }}
      findChange={findChange}
      done="The maintenance has ended"
    />
  );
}
