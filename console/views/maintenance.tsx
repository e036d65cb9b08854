/** The button that starts or ends the maintenance of an instance. */
import type { VNode } from "preact";
import type { InstanceJson, LookupJson } from "../../src/client/json-types.ts";
import { Action } from "../parts/action.tsx";
import { jsonBody } from "../state/api.ts";
import { capitalized } from "../state/format.ts";
import { path, type Name } from "../state/names.ts";
import type { Check } from "../state/writes.ts";

interface Props {
  readonly service: Name;
  readonly instance: InstanceJson;
  /** How many instances `healthyPath` has found. */
  readonly healthy: number;
}

/** The reason of the instance's own maintenance, if it has one. That of its node cannot be ended here. */
const reasonOf = ({ checks }: InstanceJson): string | undefined =>
  checks.find(({ id }) => id.startsWith("_service_maintenance"))?.output;

/** The lookup that callers make. Two instances are enough to tell whether one is the last. */
export const healthyPath = (service: Name): string => `${path`/services/${service}`}?limit=2`;

const ownReason = "Started in the console";

const lastOne = "it is the last healthy instance, so lookups will find none";

export function Maintenance({ service, instance: seen, healthy }: Props): VNode {
  const { instance } = seen;
  const at = path`/services/${service}/${instance}`;
  const isLast = healthy === 1 && seen.status !== "critical";

  /** Reports all changes at once, because the user is asked only once. */
  async function findChange({ get, mayBeOwn }: Check): Promise<string | null> {
    const now = await get<InstanceJson>(at);
    const mayHaveBecomeLast = reasonOf(seen) === undefined && !isLast && now.status !== "critical";
    const isOwnResult = mayBeOwn && reasonOf(now) === (reasonOf(seen) === undefined ? ownReason : undefined);
    const changes = [
      now.createRevision !== seen.createRevision && "the instance has registered again",
      !isOwnResult && reasonOf(now) !== reasonOf(seen) && "someone else has changed its maintenance",
      mayHaveBecomeLast && (await get<LookupJson>(healthyPath(service))).instances.length === 1 && lastOne,
    ];
    return changes.filter(Boolean).join(", and ") || null;
  }

  return reasonOf(seen) === undefined ? (
    <Action
      label="Start maintenance"
      subject={instance}
      {...(isLast && { kind: "danger" })}
      request={{ method: "PUT", path: `${at}/maintenance`, ...jsonBody({ reason: ownReason }) }}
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
