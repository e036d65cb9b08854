/** The reference of the HTTP API, from the server's own `/openapi.json`. */
import type { VNode } from "preact";
import { Code, Muted } from "../parts/inline.tsx";
import { Empty, Loaded, Panel } from "../parts/panel.tsx";
import { Table } from "../parts/table.tsx";
import { Block, JsonBlock } from "../parts/value.tsx";
import { View } from "../parts/view.tsx";
import { address, linkTo, serverUrl } from "../state/address.ts";
import { capitalized } from "../state/format.ts";
import type { Name } from "../state/names.ts";
import { useFilterText } from "../state/place.ts";
import { useJson } from "../state/resource.ts";
import { Copy } from "../parts/controls.tsx";
import { session } from "../state/settings.ts";
import { curlOf, fieldsOf, operationsOf, resolved, type Document, type Field, type Operation } from "./openapi.ts";

/** Descriptions mark code with backticks. */
const prose = (text = ""): (VNode | string)[] =>
  text.split("`").map((part, at) => (at % 2 === 1 ? <code>{part}</code> : part));

export function Reference(): VNode {
  const document = useJson<Document>("/openapi.json", Infinity);
  const [filter, setFilter] = useFilterText();
  const matches = ({ method, path, summary }: Operation): boolean =>
    `${method} ${path} ${summary}`.toLowerCase().includes(filter.trim().toLowerCase());
  const found = document.data === undefined ? [] : operationsOf(document.data).filter(matches);
  const search = (
    <input
      type="search"
      aria-label="Filter routes"
      placeholder="Filter"
      value={filter}
      onInput={({ currentTarget }) => setFilter(currentTarget.value)}
    />
  );
  const routeCell = ({ method, path, operationId }: Operation): VNode => (
    <span class="named">
      <span class="method">{method}</span> <Code of={path} href={linkTo("api", operationId)} />
    </span>
  );
  return (
    <View
      title="API reference"
      about="Every route of this server, from /openapi.json"
      source={document}
      updates="never"
      tools={search}
    >
      {(found.length === 0 || document.error !== undefined) && (
        <Panel title="Routes">
          <Loaded from={document}>{() => found.length === 0 && <Empty>No route matches.</Empty>}</Loaded>
        </Panel>
      )}
      {[...Map.groupBy(found, ({ tags }) => capitalized(tags[0] ?? ""))].map(([subject, rows]) => (
        <Panel key={subject} title={subject}>
          <div class="halves">
            <Table
              caption={subject}
              rows={rows}
              idOf={({ operationId }) => operationId}
              columns={[
                ["Route", routeCell],
                ["Purpose", ({ summary }) => prose(summary), "wide"],
              ]}
            />
          </div>
        </Panel>
      ))}
    </View>
  );
}

function Fields({ title, fields }: { readonly title: string; readonly fields: readonly Field[] }): VNode | null {
  if (fields.length === 0) return null;
  return (
    <Panel title={title}>
      <Table
        caption={title}
        rows={fields}
        idOf={({ name, kind }) => `${kind} ${name}`}
        columns={[
          ["Name", ({ name, isRequired }) => [<Code of={name} />, isRequired && <span class="tag">required</span>]],
          ["Kind", ({ kind }) => <Muted>{kind}</Muted>],
          ["Meaning", ({ description }) => prose(description), "wide"],
        ]}
      />
    </Panel>
  );
}

export function Route({ name }: { readonly name: Name }): VNode {
  const document = useJson<Document>("/openapi.json", Infinity);
  const { data } = document;
  const operation = data && operationsOf(data).find(({ operationId }) => operationId === name.text);
  const title = operation === undefined ? name : `${operation.method} ${operation.path}`;
  return (
    <View
      title={title}
      above={[["API reference", linkTo("api")]]}
      about={prose(operation?.summary)}
      source={document}
      updates="never"
    >
      {data === undefined || operation === undefined ? (
        <Panel title="Route">
          <Loaded from={document}>{() => <Empty>This server has no such route.</Empty>}</Loaded>
        </Panel>
      ) : (
        <Description document={data} operation={operation} />
      )}
    </View>
  );
}

function Description({ document, operation }: { readonly document: Document; readonly operation: Operation }): VNode {
  const parameters = (operation.parameters ?? []).map((one) => resolved(document, one));
  const responses = Object.entries(operation.responses).map(([status, one]) => ({
    status,
    ...resolved(document, one),
  }));
  const success = responses[0]?.content?.["application/json"];
  const curl = curlOf(document, operation, {
    url: serverUrl,
    namespace: address.value.namespace,
    needsToken: session.value.token !== null,
  });
  const bodyFields = fieldsOf(document, operation.requestBody?.content["application/json"]?.schema);
  const parameterFields = parameters.map(({ name, in: kind, description, required }) => ({
    name,
    kind,
    description,
    isRequired: required === true,
  }));
  return (
    <>
      <Panel title="Example" tools={<Copy label="Copy" text={() => curl} />}>
        <Block text={curl} />
        {success?.example !== undefined && <JsonBlock of={success.example} />}
      </Panel>
      <Fields title="Parameters" fields={parameterFields} />
      <Fields title="Fields of the request" fields={bodyFields} />
      <Fields
        title="Fields of the response"
        fields={fieldsOf(document, success?.schema).map((one) => ({ ...one, isRequired: false }))}
      />
      <Panel title="Responses">
        <Table
          caption="Responses"
          rows={responses}
          idOf={({ status }) => status}
          columns={[
            ["Status", ({ status }) => status],
            ["Meaning", ({ description }) => prose(description), "wide"],
          ]}
        />
      </Panel>
    </>
  );
}
