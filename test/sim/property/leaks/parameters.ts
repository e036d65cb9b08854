/** Finds the declared query parameters that the generators do not send. */
import { nameIn, operationsOf, type ApiDocument, type Operation } from "../../../../scripts/api/document.ts";
import { Contents } from "./contents.ts";
import { Draws, type Generators } from "./draws.ts";
import { Grants } from "./grants.ts";
import { generators } from "./requests.ts";
import { answerFetches, Site } from "./site.ts";

/** Enough for each parameter that the seeds of the property test send more than by rare chance. */
const drawsPerRoute = 300;

/**
 * A parameter counts as sent once a request with it has succeeded, because an invalid request tests no permission.
 * @returns names like `getKey?revision`, only of routes that have a generator.
 */
export async function unsentParameters(document: ApiDocument): Promise<readonly string[]> {
  const unsent: string[] = [];
  const restoreFetch = answerFetches();
  try {
    for (const ofSubject of Object.values(generators)) unsent.push(...(await unsentBy(ofSubject, document)));
  } finally {
    restoreFetch();
  }
  return unsent;
}

async function unsentBy(ofSubject: Generators, document: ApiDocument): Promise<readonly string[]> {
  const site = new Site();
  const grants = new Grants([]);
  const contents = new Contents(site.root, grants, 0);
  await contents.fill(ofSubject === generators.jobs);

  const draw = new Draws(1, grants);
  for (const text of contents.responses) draw.learn(text);

  const unsent: string[] = [];
  for (const operation of operationsOf(document)) {
    const generate = ofSubject[operation.operationId];
    if (generate === undefined) continue;

    let missing = queryParametersOf(operation, document);
    for (let drawn = 0; drawn < drawsPerRoute && missing.length > 0; drawn += 1) {
      draw.revision = site.store.driver.store.revision;
      const sent = generate(draw);
      const query = new URLSearchParams(sent[0].split("?")[1]);
      if (!missing.some((name) => query.has(name))) continue;

      const { status, text } = await site.exchange(site.root, sent);
      draw.learn(text);
      if (status < 300) missing = missing.filter((name) => !query.has(name));
    }
    unsent.push(...missing.map((name) => `${operation.operationId}?${name}`));
  }
  return unsent;
}

function queryParametersOf({ parameters }: Operation, { components }: ApiDocument): readonly string[] {
  const declared = parameters.map((one) => ("$ref" in one ? components.parameters[nameIn(one.$ref)] : one));
  return declared.flatMap((one) => (one?.in === "query" ? [one.name] : []));
}
