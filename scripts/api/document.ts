/** The OpenAPI document of the current routes, and the parts of it that the other generators read. */
import type { JsonSchema } from "./json-schema.ts";
import { openApiDocument, type Subjects } from "./openapi.ts";

export interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly description: string;
  readonly schema: JsonSchema;
}

export type Content = Readonly<Record<string, { readonly schema: JsonSchema; readonly example?: unknown }>>;

export interface Operation {
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly summary: string;
  readonly parameters: readonly (Parameter | { readonly $ref: string })[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly description: string; readonly content?: Content }>>;
}

export interface ApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: {
    readonly parameters: Readonly<Record<string, Parameter>>;
    readonly headers: Readonly<Record<string, { readonly description: string }>>;
    readonly schemas: Readonly<Record<string, JsonSchema>>;
  };
}

/** The path is a variable so that the compiler skips the import: the types of Node and of Workers conflict. */
const routesModule: string = "../../workers/gateway/routes.ts";

export async function apiDocument(): Promise<ApiDocument> {
  const { subjects } = (await import(routesModule)) as { readonly subjects: Subjects };
  return openApiDocument(subjects) as unknown as ApiDocument;
}

export const operationsOf = ({ paths }: ApiDocument): readonly (Operation & { readonly request: string })[] =>
  Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      ...operation,
      request: `${method.toUpperCase()} ${path}`,
    })),
  );

/** The name at the end of a `$ref`. */
export const nameIn = (pointer: string): string => pointer.slice(pointer.lastIndexOf("/") + 1);
