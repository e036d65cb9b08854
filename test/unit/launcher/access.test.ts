/** When a local Synod may start without a root token. No test here starts a server. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { noteRootToken, refuseAccidentalOpening } from "../../../src/launcher/access.ts";

const withToken = { SYNOD_TOKEN: "the-root-token-of-this-test" };
const onPurpose = { SYNOD_OPEN: "true" };

it.each(["0.0.0.0", "::", "192.0.2.1"])("the host %s needs a token, or SYNOD_OPEN", (host) => {
  for (const environment of [{}, { SYNOD_TOKEN: " " }, { SYNOD_OPEN: "false" }]) {
    expect(() => refuseAccidentalOpening(null, host, environment)).toThrow(`other machines can reach ${host}`);
  }
  for (const environment of [withToken, onPurpose]) refuseAccidentalOpening(null, host, environment);
});

it.each(["127.0.0.1", "127.8.0.1", "::1", "0:0:0:0:0:0:0:1"])("the host %s needs no setting", (host) => {
  expect(() => refuseAccidentalOpening(null, host, {})).not.toThrow();
});

it("data that has had a token needs one, also after a start with SYNOD_OPEN", () => {
  const data = mkdtempSync(join(tmpdir(), "synod-data-"));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const start = (environment: Readonly<Record<string, string>>): void => {
    refuseAccidentalOpening(data, "127.0.0.1", environment);
    noteRootToken(data, environment);
  };
  start({});
  expect(readdirSync(data)).toEqual([]);
  for (const environment of [withToken, onPurpose]) {
    start(environment);
    expect(() => start({})).toThrow(/set SYNOD_TOKEN, or set SYNOD_OPEN=true.*--data DIR/);
  }
});
