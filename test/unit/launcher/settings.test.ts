/** How the launchers parse their flags and the environment before they start anything. */
import { describe, expect, it } from "vitest";
import { readChecks } from "../../../src/launcher/flags.ts";
import { settingsBindings } from "../../../src/launcher/settings.ts";

describe("the settings of a local Synod", () => {
  it("contain only a readable name by default", () => {
    expect(settingsBindings({ checkPrivate: false, environment: { PATH: "/bin", SYNOD_TOKEN: " " } })).toEqual({
      SYNOD_DATACENTER: "local",
      SYNOD_CHECK_ADDRESSES: "true",
      SYNOD_HIBERNATE: "false",
      SYNOD_RENEWALS_WAIT: "never",
    });
  });

  it("take the guard's numbers from the environment, and what checks may ask from the flag", () => {
    const environment = {
      SYNOD_MASS_EXPIRY_PERCENT: " 50 ",
      SYNOD_MASS_EXPIRY_LEAST: "",
      SYNOD_MASS_EXPIRY_HOLD_TTLS: "2",
    };
    expect(settingsBindings({ checkPrivate: true, environment })).toEqual({
      SYNOD_DATACENTER: "local",
      SYNOD_CHECK_ADDRESSES: "true",
      SYNOD_HIBERNATE: "false",
      SYNOD_RENEWALS_WAIT: "never",
      SYNOD_CHECK_PRIVATE: "true",
      SYNOD_MASS_EXPIRY_PERCENT: "50",
      SYNOD_MASS_EXPIRY_HOLD_TTLS: "2",
    });
  });

  it.each([
    ["SYNOD_MASS_EXPIRY_PERCENT", "0"],
    ["SYNOD_MASS_EXPIRY_LEAST", "ten"],
    ["SYNOD_MASS_EXPIRY_HOLD_TTLS", "101"],
  ])("name the variable with an invalid number: %s=%s", (name, value) => {
    expect(() => settingsBindings({ environment: { [name]: value } })).toThrow(`${name} must be a whole number`);
  });

  it("ask for the root token if it is set", () => {
    const environment = {
      SYNOD_TOKEN: "the-first-root-token\r",
      SYNOD_TOKEN_NEXT: "the-next-root-token",
      SYNOD_AUDIT: "false",
    };
    expect(settingsBindings({ environment })).toMatchObject({
      ...environment,
      SYNOD_TOKEN: "the-first-root-token",
      SYNOD_OPEN: "false",
    });
  });

  it.each([
    [{ SYNOD_TOKEN: "two words" }, /^SYNOD_TOKEN must have only visible ASCII characters$/],
    [
      { SYNOD_TOKEN: "the-first-root-token", SYNOD_TOKEN_NEXT: "grün" },
      /^SYNOD_TOKEN_NEXT must have only visible ASCII characters$/,
    ],
    [
      { SYNOD_TOKEN: "x".repeat(15) },
      /^SYNOD_TOKEN must have at least 16 characters: use the output of openssl rand -hex 32$/,
    ],
    [{ SYNOD_TOKEN_NEXT: "the-next-root-token" }, /needs SYNOD_TOKEN/],
  ])("refuse a root token that cannot work, and do not print it: %j", (environment, message) => {
    expect(() => settingsBindings({ environment })).toThrow(message);
  });

  it("--checks is public unless it says private, and nothing else", () => {
    expect([readChecks(undefined), readChecks("public"), readChecks("private")]).toEqual([false, false, true]);
    expect(() => readChecks("none")).toThrow('--checks must be public or private, not "none"');
  });
});
