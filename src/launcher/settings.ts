/**
 * Turns the settings of a local Synod, except its regions, into the variables of a deployment. Most settings, such as
 * the root token, are read from environment variables with the same names.
 */
import { UsageError } from "../program/errors.ts";
import { limits } from "../support/limits.ts";
import { tuningIn } from "../support/tuning.ts";

export interface LauncherSettings {
  /** Health checks may connect to loopback and private networks. */
  readonly checkPrivate?: boolean;
  /** The environment variables. Default: none, so that all settings have the defaults of a deployment. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

/** The environment variables that are passed on to the Worker. They mean the same as in a deployment. */
const passedOn = [
  "SYNOD_MASS_EXPIRY_PERCENT",
  "SYNOD_MASS_EXPIRY_LEAST",
  "SYNOD_MASS_EXPIRY_HOLD_TTLS",
  "SYNOD_HOSTS",
  "SYNOD_ORIGINS",
  "SYNOD_PUBLIC_TIME",
  "SYNOD_SUBREQUESTS",
  "SYNOD_HIBERNATE",
  "SYNOD_RENEWALS_WAIT",
  "SYNOD_TOKEN",
  "SYNOD_TOKEN_NEXT",
  "SYNOD_AUDIT",
] as const;

/** The name of the datacenter for clients of Consul and DNS. It is set because the cluster's name is random. */
const datacenter = "local";

/** @throws {UsageError} for values that a deployment would refuse. */
export function settingsBindings({
  checkPrivate,
  environment = {},
}: LauncherSettings): Readonly<Record<string, string>> {
  const given = passedOn.flatMap((name) => {
    const text = environment[name];
    return text === undefined || text.trim() === "" ? [] : [[name, text.trim()] as const];
  });
  const rootTokens = given.filter(([name]) => name.startsWith("SYNOD_TOKEN"));
  const [unsendable] = rootTokens.find(([, text]) => !/^[!-~]+$/.test(text)) ?? [];
  if (unsendable !== undefined) throw new UsageError(`${unsendable} must have only visible ASCII characters`);
  const least = limits.tokens.rootTokenCharacters;
  const [short] = rootTokens.find(([, text]) => text.length < least) ?? [];
  if (short !== undefined) {
    throw new UsageError(`${short} must have at least ${least} characters: use the output of openssl rand -hex 32`);
  }
  if (rootTokens[0]?.[0] === "SYNOD_TOKEN_NEXT") throw new UsageError("SYNOD_TOKEN_NEXT needs SYNOD_TOKEN too");
  const bindings = {
    ...(rootTokens.length > 0 ? { SYNOD_OPEN: "false" } : {}),
    SYNOD_DATACENTER: datacenter,
    SYNOD_CHECK_ADDRESSES: "true",
    SYNOD_HIBERNATE: "false",
    // A deployment delays lease renewals to write them together. That only saves money, and nothing is billed here.
    SYNOD_RENEWALS_WAIT: "never",
    ...(checkPrivate === true ? { SYNOD_CHECK_PRIVATE: "true" } : {}),
    ...Object.fromEntries(given),
  };
  try {
    tuningIn(bindings);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
  return bindings;
}
