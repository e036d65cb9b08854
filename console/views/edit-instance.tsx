/** The button that changes the weights, tags or metadata of an instance. It sends only what the user has changed. */
import type { VNode } from "preact";
import type { InstanceJson, InstancePatchJson } from "../../src/client/json-types.ts";
import { Action } from "../parts/action.tsx";
import { jsonBody, type Body } from "../state/api.ts";
import { path, type Name } from "../state/names.ts";
import type { Check } from "../state/writes.ts";
import { changeOfFields, fitsLine, namesByLine, patchOf } from "./instance-patch.ts";

const patchIn = (body: unknown): InstancePatchJson => JSON.parse(body as string) as InstancePatchJson;

const weightField = (label: string, name: string, weight: number): VNode => (
  <label>
    {label}
    <input name={name} type="number" min={0} max={65_535} required defaultValue={String(weight)} />
  </label>
);

const linesField = (label: string, name: string, lines: readonly string[]): VNode => (
  <label>
    {label}
    <textarea
      name={name}
      class="code"
      rows={Math.min(lines.length + 1, 8)}
      autocapitalize="off"
      spellcheck={false}
      defaultValue={lines.join("\n")}
    />
  </label>
);

export function EditInstance({
  service,
  instance,
}: {
  readonly service: Name;
  readonly instance: InstanceJson;
}): VNode {
  const at = path`/services/${service}/${instance.instance}`;
  const fields = (
    <>
      <p>Only your changes are sent. Each lasts until the instance's program writes that field, or registers again.</p>
      {weightField("Weight (0 makes it a standby)", "passing", instance.weights.passing)}
      {weightField("Weight while a check warns", "warning", instance.weights.warning)}
      {linesField("Tags, one on each line", "tags", instance.tags.filter(fitsLine))}
      {linesField("Metadata, one NAME=VALUE on each line", "meta", [...namesByLine(instance).keys()])}
    </>
  );

  function bodyOf(field: (name: string) => string, doubtedBodies: readonly string[]): Body | string {
    const patch = patchOf(instance, field, doubtedBodies.map(patchIn));
    return typeof patch === "string" ? patch : jsonBody(patch);
  }

  async function findChange({ get, request, doubtedBodies, isInsisting }: Check): Promise<string | null> {
    const now = await get<InstanceJson>(at);
    if (now.createRevision !== instance.createRevision) return "the instance has registered again";
    return isInsisting ? null : changeOfFields(instance, now, patchIn(request.body), doubtedBodies.map(patchIn));
  }

  return (
    <Action
      label="Change"
      subject={instance.instance}
      request={{ method: "PATCH", path: at, ...jsonBody({}) }}
      form={{ fields, bodyOf }}
      findChange={findChange}
      done="The instance is changed"
    />
  );
}
