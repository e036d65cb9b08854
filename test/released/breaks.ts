/**
 * The intended breaks that the checks of the last release meet. Each belongs to a row of the changelog's table of breaks,
 * which `test/unit/released/breaks.test.ts` checks. A row that no check meets needs no entry. A new release empties this list.
 */
import { gone, invalidBody, type Correction } from "./correct.ts";

/** A step that a user of the last release must take. `test:compatibility` takes it in that release's file, which must then work. */
export interface Edit {
  /** From the root of the release, such as `docs/guides/keys.md`. */
  readonly file: string;
  /** The file must have this text once. */
  readonly from: string;
  readonly to: string;
}

export interface Break {
  /** Words from the column "What you wrote" that only its row has. */
  readonly row: string;
  /** The recorded responses that change. `released-api.test.ts` prints a ready entry for each difference. */
  readonly responses?: readonly Correction[];
  readonly edits?: readonly Edit[];
  /** The flags that are gone, each after its command, such as `token --shared`. */
  readonly flags?: readonly string[];
}

const inListsOfRoutes = (now: Correction["now"]): readonly Correction[] =>
  ["without namespace: routes", "without namespace: namespace alone"].map((request) => ({ request, now }));

export const breaks: readonly Break[] = [
  {
    row: "`synod quota SIZE --decisions`",
    flags: ["quota --decisions"],
    edits: [
      { file: "docs/operating/quota.md", from: "500MB --decisions", to: "500MB" },
      {
        file: "docs/operating/quota.md",
        from: '"default":false,"revision"',
        to: '"default":false,"decisions":true,"revision"',
      },
    ],
  },
  {
    row: "Consul's `event/fire`",
    responses: [
      {
        request: "consul sessions: fire an event",
        now: { status: 400, "headers.content-type": "~string", body: "~string" },
      },
      { request: "consul sessions: events", now: { "headers.x-consul-index": "~digits", body: [] } },
    ],
  },
  { row: "`doors` in the response", responses: inListsOfRoutes({ "body.doors": gone }) },
  {
    row: "`GET /services/events`",
    responses: inListsOfRoutes({ "body.routes.watchServices.path": "/services/-/events" }),
  },
  {
    row: "`--shared` or `--no-shared`",
    flags: ["token --shared", "token --no-shared"],
    edits: [{ file: "examples/sale/start.mjs", from: ", shared: true", to: "" }],
    responses: [
      ...["create", "remove the mark"].map((name) => ({ request: `shared token: ${name}`, now: invalidBody })),
      ...["read", "a holder reads it", "change without the mark"].map((name) => ({
        request: `shared token: ${name}`,
        now: { "body.shared": gone } as const,
      })),
    ],
  },
  {
    row: "`(await synod.delete(key)).deleted`",
    edits: [
      {
        file: "docs/guides/keyv.md",
        from: "(await synod.delete(path(key))).deleted",
        to: "(await synod.delete(path(key))) !== null",
      },
    ],
  },
];

export const changedResponses: readonly Correction[] = breaks.flatMap(({ responses = [] }) => responses);

export const removedFlags: readonly string[] = breaks.flatMap(({ flags = [] }) => flags);
