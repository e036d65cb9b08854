/** Finds and starts Chromium for the tests of the console, and for its screenshots. It only loads pages of this machine. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { chromium, type Browser } from "playwright-core";

const names = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];
const folders = (process.env["PATH"] ?? "").split(delimiter);

const find = (programs: readonly string[]): string | undefined =>
  process.env["SYNOD_CHROMIUM"] ??
  programs.flatMap((name) => folders.map((folder) => join(folder, name))).find(existsSync);

export const chromiumPath: string | undefined = find(names);

export const noChromium = `none of ${names.join(", ")} is on PATH: install one, or set SYNOD_CHROMIUM to its program`;

/** This list replaces that of Playwright. */
const disabledFeatures = [
  // They contact other hosts.
  ...[
    "AimEnabled",
    "LensOverlay",
    "MediaRouter",
    "NetworkTimeServiceQuerying",
    "OptimizationHints",
    "PreconnectToSearch",
  ],
  // Playwright cannot drive a page reliably with them.
  ...["AvoidCorsURLLoaderRestartOnRedirect", "AvoidUnnecessaryBeforeUnloadCheckSync", "DestroyProfileOnBrowserClose"],
  ...["HttpsFirstBalancedModeAutoEnable", "HttpsUpgrades", "PaintHolding", "ThirdPartyStoragePartitioning"],
  // Each window would start renderers for its address bar and in reserve, which costs 0.6 s of processor time.
  ...["InitialWebUI", "PreloadTopChromeWebUI", "SpareRendererForSitePerProcess"],
  ...["WebUIOmniboxAimPopup", "WebUIOmniboxFullPopup", "WebUIOmniboxPopup"],
  // Each load of a page would build a new frame and a new compositor.
  "RenderDocument",
];

/** @param keepsPages turns on the cache from which the back button restores a page. Playwright turns it off. */
export const startChromium = async (keepsPages = false): Promise<Browser> =>
  launch(chromiumPath, keepsPages ? ["--disable-back-forward-cache"] : []);

/**
 * Starts Chromium's headless shell if it is installed, and otherwise Chromium. The shell builds no window, so a page
 * costs half of the processor time. It has no cache for the back button.
 */
export const startHeadlessShell = async (): Promise<Browser> => launch(find(["chromium-headless-shell", ...names]), []);

async function launch(executablePath: string | undefined, ignoreDefaultArgs: string[]): Promise<Browser> {
  if (executablePath === undefined) throw new Error(noChromium);
  return chromium.launch({
    executablePath,
    ignoreDefaultArgs,
    args: [
      "--disable-gpu",
      "--disable-software-rasterizer",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      `--disable-features=${disabledFeatures.join()}`,
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ],
  });
}
