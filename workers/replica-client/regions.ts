/**
 * Sorts regions by their distance to a client. Distances on the globe approximate round trips. A rough order is enough,
 * because every replica can serve every request. Pure.
 */
import { locationHints, type LocationHint } from "../config.ts";
import type { RequestContext } from "../context.ts";

interface Point {
  readonly latitude: number;
  readonly longitude: number;
}

const point = (latitude: number, longitude: number): Point => ({ latitude, longitude });

/** The approximate location of the objects of each location hint. */
const middles: Readonly<Record<string, Point>> = {
  wnam: point(38, -120),
  enam: point(40, -77),
  sam: point(-23, -47),
  weur: point(50, 4),
  eeur: point(50, 20),
  apac: point(15, 105),
  "apac-ne": point(36, 138),
  "apac-se": point(1, 104),
  oc: point(-34, 151),
  afr: point(-27, 27),
  me: point(25, 52),
};

export const middleOf = (region: string): Point | undefined => middles[region];

/** The assumed origin of requests if only the continent is known. */
const continents: Readonly<Record<string, Point>> = {
  AF: point(5, 20),
  AN: point(-75, 0),
  AS: point(28, 95),
  EU: point(50, 10),
  NA: point(39, -95),
  OC: point(-30, 145),
  SA: point(-15, -58),
};

/** @param cf the platform's data about the request's origin. It may be incomplete, and is absent in local runs. */
function originOf(cf: unknown): Point | null {
  if (typeof cf !== "object" || cf === null) return null;
  const { latitude, longitude, continent } = cf as Readonly<Record<string, unknown>>;
  const [north, east] = [degrees(latitude, 90), degrees(longitude, 180)];
  if (north !== null && east !== null) return point(north, east);
  return typeof continent === "string" ? (continents[continent] ?? null) : null;
}

function degrees(value: unknown, most: number): number | null {
  const number = typeof value === "string" && value !== "" ? Number(value) : value;
  return typeof number === "number" && Math.abs(number) <= most ? number : null;
}

/** The angle between two points on the globe in radians. */
function angle(a: Point, b: Point): number {
  const [north, otherNorth, turn] = [a.latitude, b.latitude, a.longitude - b.longitude].map((d) => (d * Math.PI) / 180);
  const [sine, other] = [Math.sin(north ?? 0), Math.sin(otherNorth ?? 0)];
  const cosine = sine * other + Math.cos(north ?? 0) * Math.cos(otherNorth ?? 0) * Math.cos(turn ?? 0);
  return Math.acos(Math.min(1, Math.max(-1, cosine)));
}

const singapore = point(1, 104);

/**
 * The length of the way from a visitor to a region, in radians. The shortest line from East Asia to Europe crosses
 * Siberia, but most traffic goes around by sea. By that line, Seoul and Taipei would prefer Europe to western America.
 */
function wayFrom(visitor: Point, region: string, middle: Point): number {
  const goesAround = visitor.longitude > singapore.longitude && (region === "weur" || region === "eeur");
  return goesAround ? angle(visitor, singapore) + angle(singapore, middle) : angle(visitor, middle);
}

/** A round trip takes about 1 ms for each 75 km, and one radian on the globe is 6,371 km. */
const roundTripMsPerRadian = 85;

/** The round trip from the caller to the nearest configured region, by their distance. 0 if the caller's place is unknown. */
export function estimatedRoundTripMs({ regions, origin }: Pick<RequestContext, "regions" | "origin">): number {
  const [nearest = ""] = regions;
  const [visitor, middle] = [originOf(origin?.()), middles[nearest]];
  if (visitor === null || middle === undefined) return 0;
  return Math.round(roundTripMsPerRadian * wayFrom(visitor, nearest, middle));
}

/** Sorts regions by their distance from `home`, or else from the request's origin. Without either, the order stays. */
export function nearestFirst<Region extends string>(
  regions: readonly Region[],
  home: Region | null,
  cf: unknown,
): readonly Region[] {
  if (home !== null) return nearestTo(regions, home);
  const origin = originOf(cf);
  return origin === null ? regions : inOrder(regions, null, origin);
}

type Regions = readonly LocationHint[];

/** Caches the sorted regions, by the request's `origin` and the list of regions. */
const callerOrders = new WeakMap<() => unknown, Map<Regions, Regions>>();

/**
 * Sorts regions by their distance to the caller, who may be far from the configured ones. Within a request, the same
 * list gives the same object.
 */
export function nearestToCaller(
  context: Pick<RequestContext, "config" | "regions" | "origin">,
  regions: Regions = locationHints,
): Regions {
  const fromGateway = nearestFirst(regions, context.config.home ?? context.regions[0] ?? null, null);
  const { origin } = context;
  if (origin === undefined) return fromGateway;
  const known = callerOrders.getOrInsertComputed(origin, () => new Map());
  return known.getOrInsertComputed(regions, () => nearestFirst(fromGateway, null, origin()));
}

/** Caches the sorted regions, by the list of regions and the home region. */
const orders = new WeakMap<readonly string[], Map<string, readonly string[]>>();

function nearestTo<Region extends string>(regions: readonly Region[], home: Region): readonly Region[] {
  const known = orders.getOrInsertComputed(regions, () => new Map());
  const middle = middles[home];
  const order = known.getOrInsertComputed(home, () =>
    middle === undefined ? regions : inOrder(regions, home, middle),
  );
  return order as readonly Region[];
}

function inOrder<Region extends string>(
  regions: readonly Region[],
  home: Region | null,
  origin: Point,
): readonly Region[] {
  const far = (region: Region): number => {
    const middle = middles[region];
    if (region === home || middle === undefined) return -1;
    return home === null ? wayFrom(origin, region, middle) : angle(origin, middle);
  };
  return regions.toSorted((a, b) => far(a) - far(b));
}
