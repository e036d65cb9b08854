/** The address of a client, and the address ranges of API tokens. Pure. */
import ipaddr from "ipaddr.js";
import { isIpv4, isIpv6 } from "../../../src/services/addresses.ts";

/**
 * On Cloudflare, the platform sets `CF-Connecting-IP` and overwrites a value from the client. The local runtime passes
 * that header on unchanged, but reports the peer of the connection as `clientIp`, which therefore comes first (SPEC Z14).
 */
export function clientAddressOf({ cf, headers }: { readonly cf?: unknown; readonly headers: Headers }): string | null {
  const peer = typeof cf === "object" && cf !== null && "clientIp" in cf ? cf.clientIp : undefined;
  const text =
    typeof peer === "string" ? peer.replace(/^\[?(.*?)\]?:\d+$/, "$1") : (headers.get("cf-connecting-ip") ?? "");
  return isIpv4(text) || isIpv6(text) ? ipaddr.process(text).toString() : null;
}

/** The key of an address in rate limits: an IPv4 address, or the /64 of IPv6, which one client usually owns. */
export function networkOf(address: string | null): string {
  if (address === null || isIpv4(address)) return address ?? "";
  return ipaddr.IPv6.parse(address).parts.slice(0, 4).join(":");
}

/** @returns the range in CIDR notation, or null if `text` is neither an address nor a range. */
export function addressRangeIn(text: string): string | null {
  const [, address = "", given] = /^([^/]+)(?:\/(0|[1-9][0-9]{0,2}))?$/.exec(text) ?? [];
  if (!isIpv4(address) && !isIpv6(address)) return null;
  const parsed = ipaddr.process(address);
  const most = parsed.kind() === "ipv4" ? 32 : 128;
  // The prefix length of an IPv4-mapped IPv6 address includes the 96 bits before the IPv4 part.
  const bits = given === undefined ? most : Number(given) - (isIpv6(address) ? 128 - most : 0);
  return bits < 0 || bits > most ? null : `${parsed.toString()}/${bits}`;
}

type Range = ReturnType<typeof ipaddr.parseCIDR>;

const parsedRanges = new WeakMap<readonly string[], readonly Range[]>();

/** True if an address or a range lies inside one of `ranges`. */
export function isInRanges(inner: string, ranges: readonly string[]): boolean {
  const outer = parsedRanges.getOrInsertComputed(ranges, () => ranges.map((range) => ipaddr.parseCIDR(range)));
  const [address, bits] = inner.includes("/") ? ipaddr.parseCIDR(inner) : [ipaddr.parse(inner), Infinity];
  return outer.some(
    ([first, least]) => first.kind() === address.kind() && bits >= least && address.match(first, least),
  );
}

const localRanges: readonly string[] = ["loopback", "private", "uniqueLocal"];

/** True for an address of this machine, or of a private network. */
export const isLocalAddress = (text: string): boolean =>
  ipaddr.isValid(text) && localRanges.includes(ipaddr.process(text).range());
