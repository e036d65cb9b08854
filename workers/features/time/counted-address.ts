/** Decides which requests for the time count against the limit of their IP address (SPEC Z15). */
import type { RequestContext } from "../../context.ts";
import { isLocalAddress } from "../../http/permissions/addresses.ts";
import { anonymous, root } from "../../http/permissions/principal.ts";
import { addressOf } from "../../adapters/client-address.ts";

/** @returns null if the request does not count. An API token has its own `rate` instead. */
export function countedAddress({ principal, open }: RequestContext, headers: Headers): string | null {
  const address = addressOf(headers);
  if (address === null || principal === anonymous) return address;
  const hasToken = !open || principal !== root;
  // A server that needs no token trusts its own network. Miniflare reports these addresses, and `npm start` does not.
  return hasToken || isLocalAddress(address) ? null : address;
}
