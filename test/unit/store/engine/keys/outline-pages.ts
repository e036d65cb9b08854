/** Fills a store with keys, and reads the pages of its outline. */
import { expect } from "vitest";
import type { Outline, OutlineWanted } from "../../../../../src/store/engine/keys/outline.ts";
import type { ByteString } from "../../../../../src/support/brand.ts";
import { Driver, key, put } from "../../../../support/store/driver.ts";

const slash = "/" as ByteString;
export const all: OutlineWanted = {
  prefix: key(""),
  from: null,
  limit: 100,
  revision: null,
  separator: slash,
  keysOnly: true,
};

export function pageOf({ store }: Driver, wanted: Partial<OutlineWanted> = {}): Outline {
  const page = store.outline({ ...all, ...wanted });
  return "type" in page ? expect.fail(page.type) : page;
}

export const namesIn = ({ keys, folders }: Outline): readonly string[] =>
  [...keys.map(({ entry }) => entry.key), ...folders].map((name) => name.slice(1)).toSorted();

export function filled(names: readonly string[], value = "v"): Driver {
  const driver = new Driver();
  driver.apply(...names.map((name) => driver.command(put(name, value))));
  return driver;
}
