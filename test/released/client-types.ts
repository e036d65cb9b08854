/**
 * Programs for releases that rely on how the compiler infers types, which `test/compatibility/exported-types.ts` cannot
 * compare. `npm run typecheck` checks this file.
 */
import type { LimitResult, OnceOptions, Synod } from "../../src/client/index.ts";

const allowed: LimitResult = { allowed: true, remaining: 1, retryAfter: 0, retryAfterMs: 0 };

export const doubleFor040: Pick<Synod, "limit" | "peekLimit" | "once"> = {
  limit: async (name, { limit }) => ({ ...allowed, remaining: limit - name.length }),
  peekLimit: async () => allowed,
  async once(_, options, work) {
    const { lockTtl = 0 }: OnceOptions = options;
    return work(AbortSignal.timeout(options.ttl * 1000 + lockTtl));
  },
};

export const doubleFor050: Pick<Synod, "once"> = {
  async once(_, options, work) {
    const result = await work(AbortSignal.timeout(1000));
    // oxlint-disable-next-line typescript/no-unsafe-call -- `ttl` is `any` in a test double
    if (typeof options.ttl === "function") options.ttl(result);
    return result;
  },
};

export async function programFor050(synod: Synod, given: LimitResult): Promise<number> {
  const taken: { readonly resetAfter: number } = await synod.limit("a", { limit: 1, per: 1 });
  const token = await synod.once("a", { ttl: (result) => result.expiresIn }, () => ({ expiresIn: 60 }));
  // @ts-expect-error -- a caller's `ttl` is still checked
  await synod.once("a", { ttl: "1h" }, () => 1);
  return taken.resetAfter * given.resetAfter * token.expiresIn;
}
