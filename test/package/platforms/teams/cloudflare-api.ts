/** A mock of the part of Cloudflare's API that wrangler needs to upload Workers, previews and secrets. It runs no Worker. */
import { createServer, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { served, type Served } from "../../../support/served.ts";

export interface Upload {
  /** The name of the Worker. For a preview, `WORKER/PREVIEW`. */
  readonly name: string;
  /** The Workers that the service bindings lead to, by the name of the binding. */
  readonly services: Readonly<Record<string, string>>;
  /** The secrets that came with this upload. */
  readonly secrets: Readonly<Record<string, string>>;
  /** The names of all bindings. */
  readonly bindings: readonly string[];
  /** The migrations that the Worker has not had yet. */
  readonly migrations: Migrations | undefined;
}

interface Migrations {
  readonly old_tag?: string;
  readonly new_tag: string;
  readonly steps: readonly object[];
}

export interface CloudflareApi extends Served {
  /** With these variables, wrangler uses the mock. */
  readonly env: Readonly<Record<string, string>>;
  /** In the order of their arrival. `GET /uploads` returns them too. A secret is an upload of its own. */
  readonly uploads: readonly Upload[];
  /** The cron triggers, by the name of the Worker. */
  readonly crons: ReadonlyMap<string, readonly string[]>;
}

interface Account {
  readonly uploads: Upload[];
  readonly crons: Map<string, readonly string[]>;
}

interface Binding {
  readonly name: string;
  readonly type: string;
  readonly service?: string;
  readonly text?: string;
}

/** A Worker has a list of bindings, and a preview has them by name. */
interface Metadata {
  readonly bindings?: readonly Binding[];
  readonly env?: Readonly<Record<string, Omit<Binding, "name">>>;
  readonly migrations?: Migrations;
}

type Reply = { readonly result: unknown } | { readonly error: { readonly code: number; readonly message: string } };

const account = "0".repeat(32);
const noSuchWorker: Reply = { error: { code: 10007, message: "This Worker does not exist on your account." } };

export async function mockCloudflareApi(): Promise<CloudflareApi> {
  const uploads: Upload[] = [];
  const crons = new Map<string, readonly string[]>();
  const server = createServer((request, response) => {
    if (request.url === "/uploads") return void response.end(JSON.stringify(uploads));
    void replyTo(request, { uploads, crons }).then((reply) => {
      const success = "result" in reply;
      const body = success ? { result: reply.result, errors: [] } : { result: null, errors: [reply.error] };
      response.writeHead(success ? 200 : 404, { "content-type": "application/json" });
      response.end(JSON.stringify({ success, messages: [], ...body }));
    });
  });
  const { url, stop } = await served(server);
  const env = { CLOUDFLARE_API_BASE_URL: url, CLOUDFLARE_API_TOKEN: "fake", CLOUDFLARE_ACCOUNT_ID: account };
  return { url, stop, env, uploads, crons };
}

async function replyTo(request: IncomingMessage, { uploads, crons }: Account): Promise<Reply> {
  const path = String(request.url).replace(/\?.*/, "").replace(`/accounts/${account}/workers/`, "");
  const [collection, worker = "", ...rest] = path.split("/");
  const preview = rest[0] === "previews" ? rest.splice(1, 1)[0] : undefined;
  const route = [request.method, collection, ...rest].join(" ");
  const body = new Response(await buffer(request), {
    headers: { "content-type": `${request.headers["content-type"]}` },
  });
  const urls = [`https://${preview}-${worker}.invalid`];
  const exists = (name: string): boolean => uploads.some((upload) => upload.name === name);

  function store(name: string, metadata: Metadata, result: object): Reply {
    const bindings = bindingsIn(metadata);
    const missing = bindings.find(({ service }) => service !== undefined && !exists(service));
    if (missing !== undefined)
      return { error: { code: 10143, message: `The Worker ${missing.service} was not found.` } };

    const entriesOf = (key: "service" | "text", type: string): Record<string, string> =>
      Object.fromEntries(bindings.filter((one) => one.type === type).map((one) => [one.name, String(one[key])]));
    uploads.push({
      name,
      services: entriesOf("service", "service"),
      secrets: entriesOf("text", "secret_text"),
      bindings: bindings.map((one) => one.name),
      migrations: metadata.migrations,
    });
    return { result };
  }

  // Every bucket exists.
  if (path.startsWith(`/accounts/${account}/r2/buckets/`)) return { result: {} };
  switch (route) {
    case "PUT scripts":
    case "POST scripts versions":
      return store(worker, await metadataIn(body), { id: "version", resources: { script: {} }, metadata: {} });
    case "POST workers previews deployments":
      return store(`${worker}/${preview}`, await metadataIn(body), { id: "deployment", urls });
    case "PUT scripts secrets":
      return exists(worker) ? store(worker, { bindings: [(await body.json()) as Binding] }, {}) : noSuchWorker;
    case "DELETE scripts secrets SYNOD_TOKEN":
      return exists(worker) ? { result: {} } : noSuchWorker;
    case "PUT scripts schedules": {
      const schedules = (await body.json()) as readonly { readonly cron: string }[];
      crons.set(
        worker,
        schedules.map(({ cron }) => cron),
      );
      return { result: { schedules } };
    }
    case "GET services": {
      const migrated = uploads.findLast(({ name, migrations }) => name === worker && migrations !== undefined);
      const script = { migration_tag: migrated?.migrations?.new_tag };
      return exists(worker) ? { result: { default_environment: { script } } } : noSuchWorker;
    }
    case "GET workers previews":
    case "PATCH workers previews":
      return { result: { id: preview, name: preview, slug: preview, urls } };
    case "GET subdomain":
      return { result: { subdomain: "example" } };
    case "GET scripts":
    case "GET scripts secrets":
      return { result: [] };
    case "GET scripts deployments":
      return { result: { deployments: [] } };
    case "GET scripts settings":
      return { result: { bindings: [] } };
    case "GET workers":
    case "GET scripts subdomain":
    case "POST scripts subdomain":
    case "POST scripts deployments":
    case "PATCH scripts script-settings":
      return {
        result: { enabled: true, previews_enabled: true, subdomain: { enabled: true, previews_enabled: true } },
      };
    default:
      return { error: { code: 7003, message: `The mock has no route ${request.method} ${path}.` } };
  }
}

async function metadataIn(body: Response): Promise<Metadata> {
  const part = (await body.formData()).get("metadata") ?? "{}";
  return JSON.parse(typeof part === "string" ? part : await part.text()) as Metadata;
}

function bindingsIn({ bindings = [], env = {} }: Metadata): readonly Binding[] {
  return [...bindings, ...Object.entries(env).map(([name, binding]) => ({ name, ...binding }))];
}
