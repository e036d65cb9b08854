/** Each feature in the real runtime: at the oldest compatibility date that the guide allows, and with the coming flags. */
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { BackupPageJson } from "../../../src/client/json-types.ts";
import { Pipeline } from "../../../src/client/pipeline.ts";
import { durableObjects, token, workerOf } from "../../support/processes/app-worker.ts";
import { served } from "../../support/served.ts";
import { findInGuide, flagsFor } from "../../support/worker-guide.ts";

const entry = fileURLToPath(new URL("../../support/strict/worker/features-app.ts", import.meta.url));
const worker = await workerOf("app", entry, false);
const target = await served(createServer((_request, response) => response.end("well")));
afterAll(target.stop);

const oldest = findInGuide(/Keep your `compatibility_date` if it is (\S+) or later/);
const newest = (createRequire(import.meta.url)("workerd") as { readonly compatibilityDate: string }).compatibilityDate;

/**
 * The flags that are off at the newest date, and change a function that Synod may use. After an upgrade of workerd, look
 * for further ones in `Cloudflare.compatibilityFlags`.
 */
const comingFlags = [
  "blob_string_parts_usvstring",
  "enable_abortsignal_rpc",
  "fetch_invalid_response_type_error",
  "immutable_api_prototypes",
  "internal_new_http_client",
  "no_resizable_array_buffer_in_blob",
  "pedantic_wpt",
  "request_signal_passthrough",
  "rpc_dispose_cancels_call",
  "rpc_stubs_capture_async_context",
  "spec_compliant_property_attributes",
  "streams_no_default_auto_allocate_chunk_size",
  "typescript_implemented_streams",
  "webcrypto_ed25519_spec_verify",
  "websocket_send_usv_string",
  "websocket_standard_url_and_extensions",
];

const r2Buckets = { BACKUPS: "backups" };

/** Runs the app for the tests of a suite. */
function useApp(compatibilityDate: string, compatibilityFlags: readonly string[]) {
  let miniflare: Miniflare;
  let origin = "";
  const errors: string[] = [];
  beforeAll(async () => {
    const settings = { SYNOD_CHECK_PRIVATE: "true", SYNOD_CHECK_ADDRESSES: "true" };
    const app = { ...worker, bindings: { ...worker.bindings, ...settings }, durableObjects, r2Buckets };
    const compatibility = { compatibilityDate, compatibilityFlags: [...compatibilityFlags] };
    miniflare = new Miniflare({
      ...convertV4MiniflareOptions({ ...app, ...compatibility, host: "127.0.0.1", port: 0, cf: false }),
      handleStructuredLogs: ({ message }) => {
        if (/TypeError|ReferenceError/.test(message)) errors.push(message);
      },
      telemetry: { enabled: false },
    });
    ({ origin } = await miniflare.ready);
  });
  afterAll(async () => miniflare.dispose());

  const use = async (feature: string): Promise<unknown> =>
    (await fetch(`${origin}/${feature}?target=${target.url}`)).json();
  const send = async (method: string, path: string, body?: object, secret = token): Promise<string> => {
    const headers = { authorization: `Bearer ${secret}`, "content-type": "application/json" };
    const response = await fetch(`${origin}/synod${path}`, {
      method,
      headers,
      body: body ? JSON.stringify(body) : null,
    });
    return `${response.status} ${await response.text()}`;
  };
  const missingFlags = async (): Promise<readonly string[]> => [
    ...new Set((await send("GET", "/status")).match(/(?<=add \\")\w+(?=\\" to the compatibility_flags)/g)),
  ];
  const cron = async (): Promise<string> => (await (await miniflare.getWorker()).scheduled({})).outcome;
  return { url: () => `${origin}/synod`, use, send, cron, missingFlags, errors };
}

const healthy = ["200 OK Output: well", "Success", "well"];

describe.each([
  ["the oldest date", oldest, flagsFor(oldest)],
  ["the coming flags", newest, comingFlags],
])("an app with %s", (_, date, flags) => {
  const { url, use, send, cron, missingFlags, errors } = useApp(date, flags);

  it.concurrent.for<readonly [string, unknown]>([
    ["keys", [3, 255, "\ufeffgrüße"]],
    ["watches", "deleted"],
    ["expiry", "expired"],
    ["decisions", "shipped"],
    ["locks", "++"],
    ["elections", "ada"],
    ["once", "first"],
    ["limits", [true, false]],
    ["handlers", 42],
    ["workers", 22],
    ["pushes", 20],
    ["workflows", ["done", "2"]],
    ["schedules", "Europe/Berlin"],
    ["services", healthy],
    ["time", true],
  ])("uses %s", async ([feature, result], { expect }) => expect(await use(feature)).toEqual(result));

  it.each<readonly [string, string, object | undefined, string]>([
    ["GET", "/v1/health/service/web?passing", undefined, '"ID":"web-1"'],
    ["POST", "/v3/kv/range", { key: btoa("count") }, btoa("++")],
    ["GET", "/dns-query?name=web.service.synod&type=A&ct=application/dns-json", undefined, "127.0.0.1"],
    ["POST", "/time", { nonce: "n" }, '"signature"'],
    ["GET", "/backup", undefined, "keys/copy"],
    ["GET", "/metrics", undefined, "synod_needs_operator"],
    ["GET", "/openapi.json", undefined, '"openapi"'],
  ])("answers %s %s", async (method, path, body, part) => {
    const response = await send(method, path, body);
    expect(response).toMatch(/^200 /);
    expect(response).toContain(part);
  });

  it("serves the console", async () => {
    expect(await (await fetch(url(), { headers: { accept: "text/html" } })).text()).toContain("<title>");
  });

  it("serves a WebSocket", async () => {
    const pipeline = new Pipeline({ url: url(), token });
    await pipeline.put("piped", "text");
    expect(await pipeline.get("piped").finally(() => pipeline.close())).toMatchObject({ value: "text" });
  });

  it("obeys the rules of an API token", async () => {
    const created = await send("POST", "/tokens", {
      name: "reader",
      rules: [{ ns: "default", on: "keys", may: ["read"] }],
    });
    const secret = /"secret":"([^"]+)"/.exec(created)?.[1] ?? created;
    expect(await send("GET", "/kv/count", undefined, secret)).toBe("200 ++");
    expect(await send("DELETE", "/kv/count", undefined, secret)).toMatch(/^403 /);
  });

  it("writes a scheduled backup, and reads it", async () => {
    expect(await cron()).toBe("ok");
    const [name] = /\d{8}T[\d.]+Z-\d+/.exec(await send("GET", "/backups")) ?? [];
    expect(await send("GET", `/backups/${name}/manifest.json`)).toMatch(/^200 .*"logTime"/s);
  });

  it("restores a backup", async () => {
    const { revision, logTime, lines } = JSON.parse((await send("GET", "/backup")).slice(4)) as BackupPageJson;
    const staged = "/ns/copy/restore/staged/r1";
    expect(await send("PUT", staged, { revision, logTime })).toMatch(/^200 /);
    const page = await fetch(`${url()}${staged}/pages/0`, {
      method: "PUT",
      headers: { authorization: `Bearer ${token}` },
      body: lines.map((line) => `${JSON.stringify(line)}\n`).join(""),
    });
    expect(`${page.status} ${await page.text()}`).toMatch(/^200 /);
    expect(await send("POST", `${staged}/finish`, { pages: 1 })).toMatch(/^200 /);
    expect(await send("GET", "/ns/copy/kv/count")).toBe("200 ++");
  });

  it("lacks no flag, and has met no missing function", async () => {
    expect([await missingFlags(), errors]).toEqual([[], []]);
  });
});

describe("[S7] an app with the oldest date and without the flags for requests", () => {
  const lacking = ["cache_option_enabled", "allow_custom_ports"];
  const { use, send, missingFlags } = useApp(
    oldest,
    flagsFor(oldest).filter((flag) => !lacking.includes(flag)),
  );

  it("runs its HTTP checks, and is told of both flags", async () => {
    expect(await use("services")).toEqual(healthy);
    expect(await missingFlags()).toEqual(lacking);
  });

  it("keeps its monitor green, because it may have no check", async () => {
    expect(await send("GET", "/monitor")).toMatch(/^200 /);
  });
});
