/** The frameworks of the guide, and how each differs from the others. */
import type { Files } from "../project.ts";
import { blockWith } from "./guide.ts";

export interface Framework {
  /** The beginning of its row in the guide's table. */
  readonly name: string;
  /** Its folder in `apps`. */
  readonly folder: string;
  /** The files that its app takes from the guide. */
  readonly files: Files;
  /** The packages whose versions `apps/README.md` names. */
  readonly packages: readonly string[];
  /** The flag of its dev command that sets the address. */
  readonly hostFlag: string;
  readonly build: string;
  /** A route `/restart` that returns the value of an expression. It imports `runRestart` from the app's folder `server`. */
  readonly restartRoute: (expression: string) => Files;
  /** A route `/embedded` that imports `synod/worker`, and the error of the dev command. Absent if that import works. */
  readonly embedding?: { readonly files: Files; readonly error: string };
}

const lunch = blockWith("// src/lib/server/lunch.ts");
const usual = { hostFlag: "--host", build: "npm run build" };

const route = 'import { local } from "synod/worker"; export const GET = () => new Response(typeof local);';
const nuxtRoute = 'import { local } from "synod/worker"; export default defineEventHandler(() => typeof local);';
const schemeError = "Only URLs with a scheme in: file, data, and node are supported";

/** @param name the export that handles a GET. */
const restartRouteAt =
  (path: string, name = "const GET ="): Framework["restartRoute"] =>
  (expression) => ({
    [path]: `import { runRestart } from "${"../".repeat(path.split("/").length - 1)}server/suite.js";
      export ${name} async () => new Response(await ${expression});`,
  });

const svelteKit = (major: number): Framework => ({
  ...usual,
  name: `SvelteKit ${major}`,
  folder: `sveltekit-${major}`,
  packages: ["@sveltejs/kit", "@sveltejs/adapter-cloudflare"],
  files: {
    "src/lib/server/lunch.ts": lunch,
    // The app for SvelteKit 2 has its own client.
    ...(major === 3 && { "src/lib/server/synod.ts": blockWith("// src/lib/server/synod.ts") }),
    "src/routes/+page.server.ts": blockWith("// src/routes/+page.server.ts"),
    "src/routes/+page.svelte": blockWith("<!-- src/routes/+page.svelte"),
  },
  restartRoute: restartRouteAt("src/routes/restart/+server.js"),
  embedding: { files: { "src/routes/embedded/+server.ts": route }, error: schemeError },
});

export const frameworks: readonly Framework[] = [
  svelteKit(3),
  svelteKit(2),
  {
    ...usual,
    name: "Astro",
    folder: "astro",
    packages: ["astro", "@astrojs/cloudflare"],
    files: { "src/lib/lunch.ts": lunch },
    restartRoute: restartRouteAt("src/pages/restart.js"),
  },
  {
    ...usual,
    name: "React Router",
    folder: "react-router",
    packages: ["react-router", "@cloudflare/vite-plugin"],
    files: { "app/lunch.server.ts": lunch },
    restartRoute: (expression) => ({
      ...restartRouteAt("app/restart.js", "const loader =")(expression),
      "app/routes.ts":
        'export default [{ index: true, file: "routes/home.tsx" }, { path: "restart", file: "restart.js" }];',
    }),
  },
  {
    ...usual,
    name: "Nuxt",
    folder: "nuxt",
    packages: ["nuxt"],
    files: { "server/utils/lunch.ts": lunch },
    restartRoute: restartRouteAt("server/routes/restart.js", "default"),
    embedding: { files: { "server/routes/embedded.ts": nuxtRoute }, error: schemeError },
  },
  {
    name: "Next.js",
    folder: "next",
    packages: ["next", "@opennextjs/cloudflare"],
    files: { "app/lunch.ts": lunch },
    restartRoute: restartRouteAt("app/restart/route.js"),
    hostFlag: "--hostname",
    build: "npx opennextjs-cloudflare build",
    embedding: { files: { "app/embedded/route.ts": route }, error: "Cannot find module 'cloudflare:workers'" },
  },
];
