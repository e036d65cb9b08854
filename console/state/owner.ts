/** Who is signed in. Drafts and notices belong to their owner, and go when another one signs in. */
import { parseJson } from "../../src/support/json/json-shape.ts";
import { session } from "./settings.ts";
import { Shared } from "./shared.ts";

/** Equal for the secrets of one API token, and for the JWTs that an issuer gives to one subject. */
function ownerOf(token: string | null): string | null {
  const [, id] = /^synod_(\w{12})_/.exec(token ?? "") ?? [];
  const [, claims] = /^eyJ[\w-]*\.([\w-]+)\./.exec(token ?? "") ?? [];
  const json = claims && parseJson(atob(claims.replaceAll("-", "+").replaceAll("_", "/")));
  const { iss, sub } = (json ?? {}) as { iss?: unknown; sub?: unknown };
  return id ?? (typeof sub === "string" ? JSON.stringify([iss, sub]) : token);
}

export const owner = new Shared({ id: ownerOf(session.value.token) });

session.listen(() => owner.update({ id: ownerOf(session.value.token) }));
