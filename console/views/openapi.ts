/** Reads the parts of an OpenAPI document that the console's API reference shows. Pure. */
import { shellWord } from "../../src/support/text/shell.ts";

/** With `$ref`, the other fields come from the component that it names. */
interface Described {
  readonly $ref?: string;
  readonly description?: string | undefined;
}

interface Schema extends Described {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

type Content = Readonly<Record<string, { readonly schema?: Schema; readonly example?: unknown }>>;

interface Parameter extends Described {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
  readonly example?: string | number | boolean;
}

export interface Operation {
  readonly method: string;
  readonly path: string;
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly summary: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, Described & { readonly content?: Content }>>;
}

export interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Omit<Operation, "method" | "path">>>>>;
  readonly components: Readonly<Record<string, Readonly<Record<string, object>>>>;
}

export interface Field {
  readonly name: string;
  readonly kind: string;
  readonly description: string | undefined;
  readonly isRequired: boolean;
}

export const operationsOf = ({ paths }: Document): readonly Operation[] =>
  Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ ...operation, path, method: method.toUpperCase() })),
  );

export function resolved<Part extends Described>({ components }: Document, part: Part): Part {
  const [, , group = "", name = ""] = part.$ref?.split("/") ?? [];
  return { ...components[group]?.[name], ...part };
}

function kindOf(document: Document, schema: Schema): string {
  const { type = "any JSON", enum: values, anyOf, oneOf } = resolved(document, schema);
  const kinds = values ?? (anyOf ?? oneOf)?.map((one) => kindOf(document, one)) ?? [type].flat();
  return [...new Set(kinds)].join(", ");
}

/** The fields of an object, or of all its variants. */
export function fieldsOf(document: Document, schema: Schema = {}): readonly Field[] {
  const { properties = {}, required = [], anyOf, oneOf } = resolved(document, schema);
  const ofVariants = (anyOf ?? oneOf ?? []).flatMap((one) => fieldsOf(document, one));
  const own = Object.entries(properties).map(([name, field]) => ({
    name,
    kind: kindOf(document, field),
    description: resolved(document, field).description,
    isRequired: required.includes(name),
  }));
  const all = [...own, ...ofVariants.map((one) => ({ ...one, isRequired: false }))];
  return all.filter(({ name }, at) => all.findIndex((one) => one.name === name) === at);
}

/** These routes concern no namespace. */
const globalPath = /^\/(tokens|namespaces|time)(\/|$)/;

interface Target {
  readonly url: string;
  readonly namespace: string;
  readonly needsToken: boolean;
}

/** The example of an operation as a shell command. */
export function curlOf(document: Document, operation: Operation, { url, namespace, needsToken }: Target): string {
  const below =
    namespace === "default" || globalPath.test(operation.path) ? "" : `/ns/${encodeURIComponent(namespace)}`;
  const { method, parameters = [], requestBody } = operation;
  const given = parameters.map((one) => resolved(document, one)).filter(({ example }) => example !== undefined);
  const valueOf = (name: string): string => encodeURIComponent(given.find((one) => one.name === name)?.example ?? name);
  const path = operation.path.replaceAll(/\{(\w+)\}/g, (_, name: string) => valueOf(name));
  const query = given.filter((one) => one.in === "query").map(({ name }) => `${name}=${valueOf(name)}`);
  const [type, { example } = {}] = Object.entries(requestBody?.content ?? {})[0] ?? [];
  const data = typeof example === "string" ? example : (JSON.stringify(example) ?? "@file");
  // No argument can hold a zero byte, so `printf` writes such a body. The response is then binary too.
  const isBinary = data.includes("\0");
  const octal = (character: string): string => `\\${character.charCodeAt(0).toString(8).padStart(3, "0")}`;
  const body =
    type === "application/json"
      ? `--json ${shellWord(JSON.stringify(example ?? {}))}`
      : `-H 'Content-Type: ${type}' --data-binary ${isBinary ? "@- --output response" : shellWord(data)}`;
  return [
    isBinary && `printf '${data.replaceAll(/[^a-z]/g, octal)}' |`,
    "curl",
    method !== "GET" && `-X ${method}`,
    needsToken && '-H "Authorization: Bearer $SYNOD_TOKEN"',
    type !== undefined && body,
    shellWord(`${url}${below}${path}${query.length === 0 ? "" : `?${query.join("&")}`}`),
  ]
    .filter(Boolean)
    .join(" ");
}
