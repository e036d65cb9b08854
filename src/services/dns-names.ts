/**
 * Parses DNS names into the service, node or address that they ask for. A name is a list of labels, each a byte string;
 * letter case does not matter. Both zones, `synod` and `consul`, follow Consul's names. Pure.
 */
import { bytesOf, textOf } from "../support/bytes.ts";
import type { ByteString, RegionName } from "../support/brand.ts";
import { isDnsNode, isDnsService, nodeName, serviceName } from "./keys.ts";
import type { InstanceRecord, NodeName, ServiceName } from "./model.ts";

export type DnsTarget =
  /** Outside of our zones. */
  | { readonly type: "elsewhere" }
  /** The zone itself. */
  | { readonly type: "apex" }
  /** An empty non-terminal: it exists only as a part of longer names, and has no records (RFC 8020). */
  | { readonly type: "between" }
  /** A name in our zones that does not exist. */
  | { readonly type: "nothing" }
  | {
      readonly type: "service";
      readonly service: ServiceName;
      readonly tag: string | null;
      readonly protocol: InstanceRecord["protocol"] | null;
      /** Only instances of this region; null for all regions. */
      readonly region: RegionName | null;
    }
  | { readonly type: "node"; readonly node: NodeName }
  | { readonly type: "address"; readonly address: Uint8Array };

/** The labels that may stand between `service` and the zone. */
export interface DnsRegions {
  readonly regions: readonly string[];
  /** Consul's datacenter, which here means the whole deployment. */
  readonly datacentre: string;
}

const zones: readonly string[] = ["synod", "consul"];
const kinds: readonly string[] = ["service", "node", "addr"];

const fold = (label: string): string => label.replace(/[A-Z]/g, (letter) => letter.toLowerCase());

export function dnsTargetOf(name: readonly string[], known: DnsRegions): DnsTarget {
  const labels = name.map(fold);
  const zone = labels.pop();
  if (zone === undefined || !zones.includes(zone)) return { type: "elsewhere" };
  if (labels.length === 0) return { type: "apex" };
  // The kind ("service", "node" or "addr") is read from the end of the name, because a node may be called "service".
  const where = kinds.includes(labels.at(-1) ?? "") ? null : (labels.pop() ?? null);
  if (where !== null && where !== known.datacentre && !known.regions.includes(where)) return { type: "nothing" };
  const kind = labels.pop();
  const inner = name.slice(0, labels.length);
  if (kind === undefined) return { type: "between" };
  if (!kinds.includes(kind)) return { type: "nothing" };
  if (inner.length === 0) return { type: "between" };
  if (kind === "addr") return addressIn(inner);
  if (kind === "node") return nodeIn(inner);
  const region = where === null || where === known.datacentre ? null : (where as RegionName);
  return serviceIn(inner, region);
}

function serviceIn(labels: readonly string[], region: RegionName | null): DnsTarget {
  const last = labels.at(-1) ?? "";
  const [first = ""] = labels;
  // RFC 2782 names, read as Consul does: a label that is no protocol is a tag. `_tcp` alone is an empty non-terminal.
  if (last.startsWith("_")) {
    if (labels.length === 1) return { type: "between" };
    if (labels.length !== 2 || !first.startsWith("_")) return { type: "nothing" };
    const word = fold(last.slice(1));
    if (word === "tcp" || word === "udp") return serviceOf(first.slice(1), null, word, region);
    return serviceOf(first.slice(1), last.slice(1), null, region);
  }
  return serviceOf(last, labels.length === 1 ? null : labels.slice(0, -1).join("."), null, region);
}

function serviceOf(
  name: string,
  tagBytes: string | null,
  protocol: InstanceRecord["protocol"] | null,
  region: RegionName | null,
): DnsTarget {
  const service = isDnsService(name) ? serviceName(name) : null;
  const tag = tagBytes === null ? null : textOf(bytesOf(tagBytes));
  if (service === null || tag === "" || (tag === null && tagBytes !== null)) return { type: "nothing" };
  return { type: "service", service, tag, protocol, region };
}

function nodeIn(labels: readonly string[]): DnsTarget {
  const name = labels.join(".");
  const node = isDnsNode(name) ? nodeName(name) : null;
  return node === null ? { type: "nothing" } : { type: "node", node };
}

function addressIn(labels: readonly string[]): DnsTarget {
  const [digits = ""] = labels;
  if (labels.length !== 1 || !/^([0-9a-f]{8}|[0-9a-f]{32})$/i.test(digits)) return { type: "nothing" };
  const bytes = digits.match(/../g) ?? [];
  return { type: "address", address: Uint8Array.from(bytes, (pair) => Number.parseInt(pair, 16)) };
}

/** Encodes an IP address in hex, as the first label of a name like `0a000005.addr.synod`. */
export const addressLabel = (address: Uint8Array): ByteString => address.toHex() as ByteString;
