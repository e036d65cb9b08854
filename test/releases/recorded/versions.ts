/** The releases. Each has a folder with its stored data and backups. That of the last one also has its responses and commands. */
import { join } from "node:path";

/** Oldest first. */
export const released = [
  "0.1.0",
  "0.2.0",
  "0.3.0",
  "0.4.0",
  "0.5.0",
  "0.6.0",
  "0.7.0",
  "0.8.0",
  "0.9.0",
  "0.10.0",
  "0.11.0",
  "0.12.0",
  "0.13.0",
  "0.14.0",
  "0.15.0",
  "0.16.0",
] as const;
export type Release = (typeof released)[number];

export const commits: Readonly<Record<Release, string>> = {
  "0.1.0": "88dc57a4fd30d00bf73df597319b2957ba7aafbc",
  "0.2.0": "77b1c59addf5cbbcef39cc6b72eaaa4bcf5bf4f1",
  "0.3.0": "223e9909b5ec054279e710f01920032f7deb2f00",
  "0.4.0": "df7a1b758a0a07e6a550d11b19dabaa90b4f5cc2",
  "0.5.0": "3f81b16c92c1d6a1d7d59ee8c3399126f871ec11",
  "0.6.0": "db7c8ef90dcca065f310bf6a9a7bbe7310505ab0",
  "0.7.0": "1d1a0b442a2eb2b8698836599c209673df3df636",
  "0.8.0": "5c9ef1cd05b07eaaa3d3dea1b403966e331e019d",
  "0.9.0": "74b7c928f10ed2e4c74e21ac77f1722fed5c35f6",
  "0.10.0": "689185b2876d3f2c54d1158f08ba35c11371fed9",
  "0.11.0": "b353500b2fec9b708f2aed8bd695ff2d396855ed",
  "0.12.0": "0c312aee0fa83d8a92e1827e802203c2741b58c4",
  "0.13.0": "cddea163f74c46c3eae5d6ccf9cf34a4363c4946",
  "0.14.0": "ad705d4bae04f465f51dc2a525adfc513379ad8e",
  "0.15.0": "7fdc3154c2394ed5a5e6cac9d1a58e8928fa3732",
  "0.16.0": "12e041214b1da5a68f51f88109c223a18a5ad479",
};

/** A live upgrade, and a rollback, must work only with this release. */
export const lastRelease: Release = released.reduce((_, later) => later);

/** Whether `version` has what was new in `since`. */
export const includes = (version: Release, since: Release): boolean =>
  released.indexOf(version) >= released.indexOf(since);

export const folderOf = (version: string): string => join(import.meta.dirname, version);

/** The slowest checks run only with these two of a list of releases. */
export const oldestAndLatest = <Item>(all: readonly Item[]): readonly Item[] =>
  all.filter((_, at) => at === 0 || at === all.length - 1);
