/** The list of namespaces beyond one page. */
import { expect, it } from "vitest";
import { addNamespace, namespaceRecords } from "../../../../../workers/features/tokens/namespaces.ts";
import { Deployment } from "./deployment.ts";

it("the list has all namespaces, beyond one page", async () => {
  const synod = new Deployment();
  const names = Array.from({ length: 1001 }, (_, n) => `n${1000 + n}`);
  for (const name of names) await addNamespace(synod.root, name);
  await synod.create();
  expect([...(await namespaceRecords(synod.root)).keys()]).toEqual(names);
});
