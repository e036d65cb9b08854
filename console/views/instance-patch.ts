/**
 * Turns the form of an instance into a patch with only the user's changes, and finds out if someone else has changed
 * the same fields. Pure.
 */
import type { InstanceJson, InstancePatchJson } from "../../src/client/json-types.ts";

const statuses = ["passing", "warning"] as const;

/** A field cannot show a text with a line break as one line. Such a tag or pair is not shown, and stays. */
export const fitsLine = (text: string): boolean => !/[\r\n]/.test(text);

const linesIn = (text: string): readonly string[] => text.split(/\r?\n/).filter((line) => line.trim() !== "");

/** The names of the metadata by their lines, such as `zone=a`. */
export const namesByLine = ({ meta }: InstanceJson): ReadonlyMap<string, string> =>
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

/**
 * @param doubted earlier patches of this form that may have been applied. Their fields are always sent, because the
 * user may have typed the old value again.
 * @returns the patch, or what is wrong with the input.
 */
export function patchOf(
  seen: InstanceJson,
  field: (name: string) => string,
  doubted: readonly InstancePatchJson[],
): InstancePatchJson | string {
  const edited = metaPatchOf(seen, linesIn(field("meta")));
  if (typeof edited === "string") return edited;
  const doubtedNames = doubted.flatMap((one) => Object.keys(one.meta ?? {}));
  const meta = [...doubtedNames.map((name) => [name, metaOf(seen, name)] as const), ...edited];

  const weights = statuses
    .map((status) => [status, Number(field(status))] as const)
    .filter(
      ([status, weight]) =>
        weight !== seen.weights[status] || doubted.some((one) => one.weights?.[status] !== undefined),
    );

  const tags = linesIn(field("tags")).map((tag) => (seen.tags.includes(tag) ? tag : tag.trim()));
  const sendsTags =
    tags.join("\n") !== seen.tags.filter(fitsLine).join("\n") || doubted.some((one) => one.tags !== undefined);

  const patch: InstancePatchJson = {
    ...(weights.length > 0 && { weights: Object.fromEntries(weights) }),
    ...(sendsTags && { tags: [...tags, ...seen.tags.filter((tag) => !fitsLine(tag))] }),
    ...(meta.length > 0 && { meta: Object.fromEntries(meta) }),
  };
  return Object.keys(patch).length === 0 ? "No field has changed" : patch;
}

const metaOf = ({ meta }: InstanceJson, name: string): string | null =>
  Object.hasOwn(meta, name) ? (meta[name] ?? null) : null;

/** One sentence for each field that the patch writes. */
function sentencesOf({ weights, tags, meta }: InstancePatchJson): readonly string[] {
  const values: readonly (readonly [field: string, value: unknown])[] = [
    ["weight", weights?.passing],
    ["weight while a check warns", weights?.warning],
    ["list of tags", tags],
    ...Object.entries(meta ?? {}).map(([name, value]) => [`metadata ${name}`, value] as const),
  ];
  return values.flatMap(([field, value]) =>
    value === undefined ? [] : `its ${field} is now ${JSON.stringify(value)}`,
  );
}

/** The instance's values of the fields that the patch writes. */
const valuesIn = (instance: InstanceJson, { weights, tags, meta }: InstancePatchJson): InstancePatchJson => ({
  weights: Object.fromEntries(
    statuses.filter((one) => weights?.[one] !== undefined).map((one) => [one, instance.weights[one]]),
  ),
  ...(tags !== undefined && { tags: instance.tags }),
  meta: Object.fromEntries(Object.keys(meta ?? {}).map((name) => [name, metaOf(instance, name)])),
});

/** Compares only what the patch writes, because a program may publish another field each second. */
export function changeOfFields(
  seen: InstanceJson,
  now: InstanceJson,
  patch: InstancePatchJson,
  doubted: readonly InstancePatchJson[],
): string | null {
  const expected = new Set([valuesIn(seen, patch), ...doubted].flatMap(sentencesOf));
  const changes = sentencesOf(valuesIn(now, patch)).filter((sentence) => !expected.has(sentence));
  return changes.join(", and ") || null;
}
