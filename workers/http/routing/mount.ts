/**
 * The path below which a user's Worker serves Synod, such as `/synod`. `under` removes it from the request's URL, so a
 * response that names one of Synod's URLs must add it again.
 */
const mounts = new WeakMap<Request, string>();

export function noteMount(request: Request, path: string): void {
  mounts.set(request, path);
}

/** @returns "" if Synod is served at the root. */
export const mountOf = (request: Request): string => mounts.get(request) ?? "";
