/** The button that changes the weights, tags or metadata of an instance. It sends only what the user has changed. */
import type { VNode } from "preact";
import type { InstanceJson, InstancePatchJson } from "../../src/client/json-types.ts";
import { Action } from "../parts/action.tsx";
import { jsonBody, type Body } from "../state/api.ts";
import { path, type Name } from "../state/names.ts";

/** A field cannot show a text with a line break as one line. Such a tag or pair is not shown, and stays. */
const fitsLine = (text: string): boolean => !/[\r\n]/.test(text);

const linesIn = (text: string): readonly string[] => text.split(/\r?\n/).filter((line) => line.trim() !== "");

/** The names of the metadata by their lines, such as `zone=a`. */
const namesByLine = ({ meta }: InstanceJson): ReadonlyMap<string, string> =>
  new Map(
    Object.entries(meta).flatMap(([name, value]) => (fitsLine(name + value) ? [[`${name}=${value}`, name]] : [])),
  );

/** @returns the changes, or what is wrong with the input. */
function metaPatchOf(instance: InstanceJson, lines: readonly string[]): ReadonlyMap<string, string | null> | string {
  const shown = namesByLine(instance);
  const patch = new Map<string, string | null>();
  for (const [line, name] of shown) if (!lines.includes(line)) patch.set(name, null);
  for (const line of lines.filter((one) => !shown.has(one))) {
    const at = line.indexOf("=");
    if (at < 1) return `Write each line of the metadata as NAME=VALUE, not as "${line}"`;
    patch.set(line.slice(0, at).trim(), line.slice(at + 1).trim());
  }
  return patch;
}

function bodyOf(instance: InstanceJson, field: (name: string) => string): Body | string {
  const meta = metaPatchOf(instance, linesIn(field("meta")));
  if (typeof meta === "string") return meta;
  const weights = (["passing", "warning"] as const)
    .map((status) => [status, Number(field(status))] as const)
    .filter(([status, weight]) => weight !== instance.weights[status]);
  const tags = linesIn(field("tags")).map((tag) => (instance.tags.includes(tag) ? tag : tag.trim()));
  const hasSameTags = tags.join("\n") === instance.tags.filter(fitsLine).join("\n");

  const patch: InstancePatchJson = {
    ...(weights.length > 0 && { weights: Object.fromEntries(weights) }),
    ...(!hasSameTags && { tags: [...tags, ...instance.tags.filter((tag) => !fitsLine(tag))] }),
    ...(meta.size > 0 && { meta: Object.fromEntries(meta) }),
  };
  return Object.keys(patch).length === 0 ? "No field has changed" : jsonBody(patch);
}

/** Compares only what the patch writes, because a program may publish another field each second. */
function changeOf(seen: InstanceJson, now: InstanceJson, { weights, tags, meta }: InstancePatchJson): string | null {
  if (now.createRevision !== seen.createRevision) return "the instance has registered again";
  const valuesIn = (one: InstanceJson): readonly (readonly [field: string, value: unknown])[] => [
    ...(["passing", "warning"] as const)
      .filter((status) => weights?.[status] !== undefined)
      .map((status) => ["its weight", one.weights[status]] as const),
    ...(tags === undefined ? [] : [["its list of tags", one.tags] as const]),
    ...Object.keys(meta ?? {}).map((name) => [`its metadata ${name}`, one.meta[name] ?? null] as const),
  ];
  const textsIn = (one: InstanceJson): readonly string[] =>
    valuesIn(one).map(([field, value]) => `${field} is now ${JSON.stringify(value)}`);
  const before = textsIn(seen);
  return textsIn(now).find((text, at) => text !== before[at]) ?? null;
}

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
  return (
    <Action
      label="Change"
      subject={instance.instance}
      request={{ method: "PATCH", path: at, ...jsonBody({}) }}
      form={{ fields, bodyOf: (field) => bodyOf(instance, field) }}
      findChange={async ({ get, request, mayBeOwn }) =>
        mayBeOwn ? null : changeOf(instance, await get(at), JSON.parse(request.body as string) as InstancePatchJson)
      }
      done="The instance is changed"
    />
  );
}
