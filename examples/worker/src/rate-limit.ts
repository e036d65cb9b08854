/** A middleware that limits how often something may happen. The limit is exact, over all of Cloudflare's locations. */
import type { Context, MiddlewareHandler } from "hono";
import { Synod, type LimitOptions } from "synod";
import { local } from "synod/worker";

/** @param nameOf says who is limited, such as `login/ada`. */
export function rateLimit(nameOf: (c: Context) => string, options: LimitOptions): MiddlewareHandler {
  return async (c, next) => {
    const synod = new Synod(local(c.env as Cloudflare.Env, c.executionCtx), { near: c.req.raw });
    const { allowed, remaining, retryAfter, resetAfter } = await synod.limit(nameOf(c), options);
    if (allowed) await next();
    else c.res = c.text("Too many requests\n", 429, { "Retry-After": String(retryAfter) });
    const policy = `"${options.limit}-in-${options.per}s"`;
    c.header("RateLimit-Policy", `${policy};q=${options.limit};w=${Math.ceil(options.per)}`, { append: true });
    c.header("RateLimit", `${policy};r=${remaining};t=${allowed ? resetAfter : retryAfter}`, { append: true });
  };
}
