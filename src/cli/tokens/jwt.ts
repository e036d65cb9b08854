/** Finds the JWT for `synod token exchange`. It is never an argument, because other users can read command lines. */
import { readText } from "../verbs/json-input.ts";
import { CommandError, UsageError } from "../../program/errors.ts";

const githubTimeoutMs = 15_000;

/** @param audience used if the JWT is requested from GitHub Actions. @throws {UsageError} if no JWT is available. */
export async function jwtOf(file: string | undefined, audience: string, env: NodeJS.ProcessEnv): Promise<string> {
  if (file !== undefined) return (await readText(file)).trim();
  const { SYNOD_JWT: given, ACTIONS_ID_TOKEN_REQUEST_URL: url, ACTIONS_ID_TOKEN_REQUEST_TOKEN: token } = env;
  if (given?.trim()) return given.trim();
  if (url && token) return askGitHub(url, token, audience);
  throw new UsageError(
    env["GITHUB_ACTIONS"] === "true"
      ? "this job cannot get a JWT: give it `permissions: { id-token: write }`"
      : "there is no JWT: set SYNOD_JWT, or pass --jwt-file",
  );
}

async function askGitHub(address: string, token: string, audience: string): Promise<string> {
  try {
    const url = new URL(address);
    url.searchParams.set("audience", audience);
    const headers = { authorization: `Bearer ${token}` };
    const response = await fetch(url, { headers, signal: AbortSignal.timeout(githubTimeoutMs) });
    const { value } = (response.ok ? await response.json() : {}) as { readonly value?: unknown };
    if (typeof value === "string") return value;
    throw new Error(`it responded with ${response.status}`);
  } catch (error) {
    throw new CommandError(`GitHub Actions gave no JWT: ${(error as Error).message}`, { cause: error });
  }
}
