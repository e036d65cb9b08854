/** `synod token revoke`: revokes an API token, and reports or revokes the tokens that were issued through it. */
import { isTokenId } from "../../tokens/secrets.ts";
import { SynodError } from "../../client/index.ts";
import type { TokenJson } from "../../client/json-types.ts";
import type { Transport } from "../../client/transport/transport.ts";
import { printResponse } from "../verbs/verbs.ts";
import { log } from "../../program/output.ts";
import { pages, tokenPath, read } from "./requests.ts";

interface Identified {
  readonly id: string;
}

export async function revoke(transport: Transport, target: string, withIssued: boolean): Promise<number> {
  if (withIssued) return revokeWithIssued(transport, target);
  const id = await revokeOne(transport, target);
  // Listing the tokens may fail: the caller may have revoked its own token, or lack tokens:read.
  const left = await issuedThrough(transport, id).catch(() => []);
  if (left.length > 0) {
    const names = left.map(({ name }) => name).join(", ");
    log(`synod: these tokens have secrets that were obtained through it, and go on working: ${names}`);
    log(`synod: to revoke them too, run: synod token revoke ${id} --issued`);
  }
  return 0;
}

async function revokeOne(transport: Transport, target: string, name?: string): Promise<string> {
  const { json } = await transport.send({ method: "DELETE", path: tokenPath(target), repeatable: "never" });
  const revoked = json as Identified;
  printResponse({ ...revoked, name });
  return revoked.id;
}

async function issuedThrough(transport: Transport, id: string): Promise<readonly TokenJson[]> {
  const found: TokenJson[] = [];
  for await (const token of pages<TokenJson>(transport, "tokens")) {
    if (token.secrets.some(({ issuedBy }) => issuedBy.includes(id))) found.push(token);
  }
  return found;
}

/**
 * Revokes a token and all tokens issued through it. Lists them repeatedly, because a token can create more tokens until
 * it is revoked. The caller's own token is revoked last.
 */
async function revokeWithIssued(transport: Transport, target: string): Promise<number> {
  const idOf = async (one: string): Promise<string> => ((await read(transport, tokenPath(one))) as Identified).id;
  const [own, id] = [await idOf("self"), isTokenId(target) ? target : await idOf(target)];
  const tryToRevoke = async (one: string, name?: string): Promise<SynodError | null> =>
    revokeOne(transport, one, name).then(
      () => null,
      (error: unknown) => {
        if (SynodError.is(error, "token-not-found")) return error;
        throw error;
      },
    );
  // An earlier run may have revoked the target already. That is an error only if no issued tokens remain either.
  const unknown = id === own ? null : await tryToRevoke(id);
  const tried = new Set<string>();
  for (let round = 1; ; round += 1) {
    const left = await issuedThrough(transport, id);
    if (round === 1 && unknown !== null && left.length === 0) throw unknown;
    const others = left.filter((one) => one.id !== own);
    if (others.length === 0) {
      if (id === own || left.length > 0) await revokeOne(transport, "self");
      return 0;
    }
    for (const one of others) {
      const refusal = await tryToRevoke(one.id, one.name);
      // "Not found" may mean that the token was just revoked. A second one means that the caller lacks permission.
      if (refusal !== null && tried.has(one.id)) throw refusal;
      tried.add(one.id);
    }
  }
}
