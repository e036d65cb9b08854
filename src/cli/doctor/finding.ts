/** The result of one check of `synod doctor`. */

export type Finding =
  | { readonly result: "ok" | "skipped"; readonly detail: string }
  /** A warning leaves the exit code at 0. */
  | { readonly result: "warning" | "failed"; readonly detail: string; readonly advice: string };

export const ok = (detail: string): Finding => ({ result: "ok", detail });
export const skipped = (detail: string): Finding => ({ result: "skipped", detail });
export const warning = (detail: string, advice: string): Finding => ({ result: "warning", detail, advice });
export const failed = (detail: string, advice: string): Finding => ({ result: "failed", detail, advice });

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
export const milliseconds = (ms: number): string => `${Math.round(ms)} ms`;

export const regionNames = (parts: readonly { readonly region: string }[]): string =>
  parts.map(({ region }) => region).join(", ");

export const platformAdvice =
  "Run synod doctor again. If it persists, see `npx wrangler tail` and Cloudflare's status page.";

export const bugAdvice = "This breaks a guarantee of Synod. Do not rely on this deployment, and report it with --json.";

export const planAdvice =
  "See the account's usage in Cloudflare's dashboard, and the limits of each plan in docs/operating/deploying.md.";
