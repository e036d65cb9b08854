/**
 * The part of this repository's lockfile that a new project needs. With it, the project gets the packages that Synod
 * is tested with.
 *
 * The project has none of the repository's overrides, so their versions would contradict the packages that need them.
 * They are left out, and npm adds the exact versions that those packages name.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import manifest from "../../package.json" with { type: "json" };

type Needs = Readonly<Record<string, string>>;

interface Locked {
  readonly dependencies?: Needs;
  readonly devDependencies?: Needs;
  readonly optionalDependencies?: Needs;
  readonly peerDependencies?: Needs;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
}

/** @param project its dependencies. npm adds the one that the repository's lockfile lacks, which is Synod. */
export function lockfileOf(project: Locked): object {
  const text = readFileSync(join(import.meta.dirname, "../../package-lock.json"), "utf8");
  const { packages: all } = JSON.parse(text) as { readonly packages: Readonly<Record<string, Locked>> };
  const kept = new Set<string>();

  /** Finds a package as Node does: in the nearest `node_modules`. */
  const keep = (name: string, from: string): void => {
    if (name in manifest.overrides) return;
    const path = `${from}${from === "" ? "" : "/"}node_modules/${name}`;
    const found = all[path];
    if (found === undefined && from !== "") keep(name, from.slice(0, Math.max(0, from.lastIndexOf("/node_modules/"))));
    if (found === undefined || kept.has(path)) return;
    kept.add(path);
    for (const needed of needsOf(found)) keep(needed, path);
  };
  for (const name of needsOf(project)) keep(name, "");
  const packages = Object.entries(all).filter(([path]) => kept.has(path));
  return { lockfileVersion: 3, requires: true, packages: { "": {}, ...Object.fromEntries(packages) } };
}

const needsOf = (locked: Locked): readonly string[] => [
  ...Object.keys({ ...locked.dependencies, ...locked.devDependencies, ...locked.optionalDependencies }),
  ...Object.keys(locked.peerDependencies ?? {}).filter(
    (name) => locked.peerDependenciesMeta?.[name]?.optional !== true,
  ),
];
