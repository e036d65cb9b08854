/** Services with their counts by health, and the instances of one service with the output of their checks. */
import type { VNode } from "preact";
import type { InstanceJson, LookupJson, ServicePageJson } from "../../src/client/json-types.ts";
import { Readable } from "../parts/access.tsx";
import { Action } from "../parts/action.tsx";
import { Clipped } from "../parts/clipped.tsx";
import { PrefixLookup } from "../parts/controls.tsx";
import { Badge, Code, Count, Muted, State } from "../parts/inline.tsx";
import { Empty } from "../parts/panel.tsx";
import { ListPanel } from "../parts/table.tsx";
import { View } from "../parts/view.tsx";
import { linkTo, parameter } from "../state/address.ts";
import { jsonBody } from "../state/api.ts";
import { plural } from "../state/format.ts";
import { path, type Name } from "../state/names.ts";
import { useList } from "../state/resource.ts";

const shownTags = 8;

const tagsOf = (tags: readonly string[], most = Infinity): VNode[] => [
  ...tags.slice(0, most).map((tag) => <bdi class="tag">{tag}</bdi>),
  ...(tags.length > most ? [<Muted>and {tags.length - most} more</Muted>] : []),
];

export function Services(): VNode {
  const prefix = parameter("prefix");
  const list = useList("/services", { prefix, counts: true, limit: 500 }, ({ services }: ServicePageJson) => services);
  return (
    <View title="Services" about="Registered instances by health" source={list}>
      <ListPanel
        title="Services"
        list={list}
        tools={<PrefixLookup />}
        empty={<Empty>{prefix.text === "" ? "No service has an instance." : "No name begins with this prefix."}</Empty>}
        idOf={({ name }) => name}
        columns={[
          ["Service", ({ name }) => <Code of={name} href={linkTo("services", name)} />],
          ["Tags", ({ tags }) => tagsOf(tags, shownTags), "wide"],
          ["Passing", ({ health }) => health && <Count of={health.passing} tone="good" />, "number"],
          ["Warning", ({ health }) => health && <Count of={health.warning} tone="warn" />, "number"],
          ["Critical", ({ health }) => health && <Count of={health.critical} tone="bad" />, "number"],
        ]}
      />
      {list.error?.status === 403 && <Readable on="services" />}
    </View>
  );
}

const isInMaintenance = ({ checks }: InstanceJson): boolean =>
  checks.some(({ id }) => id.startsWith("_service_maintenance"));

function checksOf(instance: InstanceJson): VNode {
  const checks = [...instance.checks, ...(instance.nodeChecks ?? [])];
  if (checks.length === 0) return <Muted>None. It lives while it is renewed.</Muted>;
  return (
    <ul class="checks">
      {checks.map(({ id, name = id, kind, status, output, notes }) => (
        <li>
          <State state={status} /> <bdi>{name}</bdi> <span class="tag">{kind}</span>
          {(output || notes) && <Clipped class="code" text={output || (notes ?? "")} />}
        </li>
      ))}
    </ul>
  );
}

function instanceCell({ instance, address, port, region, tags, meta }: InstanceJson): VNode {
  const host = address.includes(":") ? `[${address}]` : address;
  return (
    <div class="stack">
      <Code of={instance} />
      <Muted>
        <Code of={port === 0 ? address : `${host}:${port}`} /> in {region}
      </Muted>
      <span>{tagsOf([...tags, ...Object.entries(meta).map((pair) => pair.join("="))])}</span>
    </div>
  );
}

export function Service({ name }: { readonly name: Name }): VNode {
  const list = useList(
    path`/services/${name}`,
    { health: "any", order: "name", limit: 100 },
    (json: Required<LookupJson>) => json.instances,
  );
  const critical = list.data?.rows.filter(({ status }) => status === "critical").length ?? 0;
  const maintenance = (one: InstanceJson): VNode => {
    const at = path`/services/${name}/${one.instance}/maintenance`;
    return isInMaintenance(one) ? (
      <Action label="End maintenance" request={{ method: "DELETE", path: at }} done="The maintenance has ended" />
    ) : (
      <Action
        label="Start maintenance"
        request={{ method: "PUT", path: at, ...jsonBody({ reason: "Started in the console" }) }}
        question={`Lookups of healthy instances will leave out ${one.instance} until its maintenance ends.`}
        done="The maintenance has started"
      />
    );
  };
  return (
    <View
      title={name}
      above={[["Services", linkTo("services")]]}
      source={list}
      tools={critical > 0 && <Badge tone="bad">{plural(critical, "critical instance")}</Badge>}
    >
      <ListPanel
        title="Instances"
        list={list}
        empty={<Empty>This service has no instances.</Empty>}
        idOf={({ instance, node }) => `${node} ${instance}`}
        textOf={({ instance, address, region, status, tags }) => [instance, address, region, status, ...tags].join(" ")}
        columns={[
          ["Instance", instanceCell],
          [
            "Health",
            (one) => [
              <State state={isInMaintenance(one) ? "maintenance" : one.status} />,
              one.suspect && <Badge tone="warn">renewal missed</Badge>,
            ],
          ],
          ["Checks", checksOf, "wide"],
          // Instances with a `node` were registered through Consul's catalog, and get no maintenance button.
          ["Actions", (one) => one.node === undefined && maintenance(one), "actions"],
        ]}
      />
    </View>
  );
}
