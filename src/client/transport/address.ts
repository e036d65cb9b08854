/** The address of a route for `synod/time` and `synod/pipeline`. */

/** @param url that of a deployment, also below a path such as `/synod`. It may end with the route's name already. */
export function routeAt(url: string, path: string): URL {
  const { origin, pathname } = new URL(url);
  return new URL(origin + pathname.replace(/(\/(time|pipeline))?\/*$/, "") + path);
}
