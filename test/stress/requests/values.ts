/** Generates the values of fields: random ones from a seed, and growing ones for the search of a limit. Pure. */
import * as fc from "fast-check";
import { isRecord, valueAt, withValue, type Draft, type Field } from "./fields.ts";
import type { Route } from "./routes.ts";

const oddTexts = [
  ...[
    "",
    " ",
    "a b",
    "a/b",
    "/",
    "a,a",
    "a:b",
    "*",
    "%",
    "%00",
    '"',
    "\\",
    "\0",
    "\n",
    "\u007f",
    "é",
    "İ",
    "\uffff",
    "😀",
  ],
  ...[
    "\ud800",
    "a\udc00",
    "toString",
    "constructor",
    "__proto__",
    "null",
    "0",
    "1",
    "-1",
    "1e3",
    "1s",
    "9223372036854775807",
  ],
];
const oddNumbers = [0, 1, 2, -1, 0.5, 1e-9, 2 ** 31 - 1, 2 ** 31, 2 ** 32, 2 ** 53 - 1, 2 ** 53, 2 ** 63, 1e308];
const oddValues: readonly unknown[] = [
  undefined,
  null,
  true,
  1,
  "a",
  [],
  {},
  [null],
  [[]],
  { a: 1 },
  { toString: "a" },
  { "\ud800": "a" },
];

const repeated = fc
  .tuple(
    fc.constantFrom("a", "é", "€", "😀", "\u0001", '"', "/", "9"),
    fc.integer({ min: 2, max: 10 }),
    fc.integer({ min: -1, max: 1 }),
  )
  .map(([unit, power, offset]) => unit.repeat(2 ** power + offset));
const texts = fc.oneof(
  { arbitrary: fc.constantFrom(...oddTexts), weight: 3 },
  repeated,
  fc.string(),
  fc.string({ unit: "binary" }),
);

/** Most values have the field's type, because a wrong type rarely gets past the first check. */
function valuesOf(field: Field, realValues: readonly unknown[]): fc.Arbitrary<unknown> {
  const { type, enum: choices, minimum = 0, maximum = 100 } = field.schema;
  const plain = valueAt(field.drafts[0], field.at);
  const fitting = (): fc.Arbitrary<unknown> => {
    if (choices !== undefined) return fc.constantFrom(...choices);
    if (type === "boolean") return fc.boolean();
    if (type === "array") return fc.nat(3).map((length) => Array.from({ length }, () => valueAt(plain, [0])));
    if (type === "object") return fc.constantFrom(...oddTexts).map((key) => ({ ...(plain as object), [key]: "a" }));
    if (type !== "integer" && type !== "number")
      return fc.oneof({ arbitrary: texts, weight: 5 }, fc.constantFrom("a", ...realValues));
    return fc.oneof(
      fc.constantFrom(minimum - 1, minimum, maximum, maximum + 1),
      fc.constantFrom(...oddNumbers),
      fc.nat(100),
    );
  };
  return fc.oneof({ arbitrary: fitting(), weight: 7 }, fc.constant(plain), fc.constantFrom(...oddValues));
}

/** Changes one to three fields of a plausible request. @param realValues such as the id of a lease that exists. */
export async function randomDrafts(
  route: Route,
  realValues: readonly unknown[],
  seed: number,
  count: number,
): Promise<readonly Draft[]> {
  if (route.fields.length === 0) return [];
  // Most routes have the same headers, which would otherwise crowd out the route's own fields.
  const changes = route.fields.map((field) => ({
    arbitrary: fc.tuple(fc.constant(field), valuesOf(field, realValues)),
    weight: field.at[0] === "header" ? 1 : 4,
  }));
  const drafts = fc
    .tuple(fc.array(fc.oneof(...changes), { minLength: 1, maxLength: 3 }), fc.constantFrom(0, 1))
    .map(([chosen, variant]) =>
      chosen.reduce(
        (draft, [{ at }, value]) => withValue(draft, at, value),
        chosen[0]?.[0].drafts[variant] ?? route.example,
      ),
    );
  return fc.sample(fc.noBias(drafts), { seed, numRuns: count });
}

/** One way in which a value can grow. */
export interface Growth {
  readonly name: string;
  readonly least: number;
  readonly most: number;
  /** The limit that the schema declares. The real one may be lower. */
  readonly declared: number | undefined;
  readonly valueOf: (size: number) => unknown;
}

/** Distinct names of letters only, which nearly every field accepts. */
const namesOf = (length: number): readonly string[] =>
  Array.from({ length }, (_, at) => `n${String(at).replaceAll(/\d/g, (digit) => "abcdefghij".charAt(Number(digit)))}`);

/** Gives an item of a list a name of its own, because many lists refuse duplicates. */
function renamed(item: unknown, name: string): unknown {
  if (!isRecord(item)) return typeof item === "string" ? name : item;
  const isName = (key: string, value: unknown): boolean =>
    isRecord(value) || /^(id|key|name|instance|checkid)$/i.test(key);
  return Object.fromEntries(
    Object.entries(item).map(([key, value]) => [key, isName(key, value) ? renamed(value, name) : value]),
  );
}

export function growthsOf({ at, schema, drafts }: Field): readonly Growth[] {
  const { type = "string", minimum = 1, maximum, maxLength, maxItems, additionalProperties } = schema;
  if (schema.enum !== undefined || schema.const !== undefined || type === "boolean") return [];
  const plain = valueAt(drafts[0], at);
  const count = { least: 1, most: 2000, declared: maxItems };

  if (type === "integer" || type === "number")
    return [
      {
        name: "number",
        least: Math.max(1, Math.ceil(minimum)),
        most: 2 ** 53 - 1,
        declared: maximum,
        valueOf: (size) => size,
      },
    ];
  if (type === "array")
    return [
      { ...count, name: "items", valueOf: (size) => namesOf(size).map((name) => renamed(valueAt(plain, [0]), name)) },
    ];
  if (type === "object") {
    const valueOf = (size: number): unknown =>
      Object.fromEntries(namesOf(size).map((name) => [name, Object.values(plain as object)[0] ?? "a"]));
    return typeof additionalProperties === "object" ? [{ ...count, name: "entries", valueOf }] : [];
  }

  // The runtime refuses a request whose URL and headers exceed 128 KiB, before Synod sees it.
  const isInBody = at[0] === "body";
  const length = { least: 1, most: isInBody ? 1_100_000 : 10_000, declared: maxLength };
  const units = isInBody ? ["a", "é", "\u0001"] : ["a", "é"];
  const texts = units.map((unit) => ({
    ...length,
    // Megabytes of other characters stall all stages for seconds, so only plain letters grow beyond 64 KiB.
    most: unit === "a" ? length.most : Math.min(length.most, 70_000),
    name: `times ${JSON.stringify(unit)}`,
    valueOf: (size: number) => unit.repeat(size),
  }));
  return at[0] === "query"
    ? [...texts, { ...count, name: "names with commas", valueOf: (size) => namesOf(size).join(",") }]
    : texts;
}

/** Most limits are round numbers. */
const roundSizes = [
  ...Array.from({ length: 21 }, (_, power) => 2 ** power),
  ...[10, 100, 200, 1000, 3600, 10_000, 86_400, 1_000_000],
].toSorted((a, b) => a - b);

/**
 * Finds the largest size that is accepted, by bisection. A right guess shortens the search to two probes.
 * @param accepts must be true for `least`.
 */
export async function largestAccepted(
  { least, most, declared }: Growth,
  guess: number | undefined,
  accepts: (size: number) => Promise<boolean>,
): Promise<number> {
  let [accepted, refused] = [least, most + 1];
  const isOpen = (size: number | undefined): size is number => size !== undefined && size > accepted && size < refused;
  const probe = async (size: number | undefined): Promise<void> => {
    if (!isOpen(size)) return;
    if (await accepts(size)) accepted = size;
    else refused = size;
  };

  for (const size of [guess, declared]) {
    await probe(size);
    if (accepted === size) await probe(size + 1);
  }

  for (let open = roundSizes.filter(isOpen); open.length > 0; open = open.filter(isOpen))
    await probe(open[Math.floor(open.length / 2)]);
  await probe(accepted + 1);
  await probe(refused - 1);

  while (refused - accepted > 1) await probe(accepted + Math.floor((refused - accepted) / 2));
  return accepted;
}
