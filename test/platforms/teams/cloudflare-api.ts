/** A mock of the part of Cloudflare's API that wrangler needs to upload Workers, previews and secrets. It runs no Worker. */
import { createServer, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { served, type Served } from "../../support/served.ts";

export interface Upload {
  /** The name of the Worker. For a preview, `WORKER/PREVIEW`. */
  readonly name: string;
  /** The Workers that the service bindings lead to, by the name of the binding. */
  readonly services: Readonly<Record<string, string>>;
  /** The secrets that came with this upload. */
  readonly secrets: Readonly<Record<string, string>>;
}

export interface CloudflareApi extends Served {
  /** With these variables, wrangler uses the mock. */
  readonly env: Readonly<Record<string, string>>;
  /** In the order of their arrival. `GET /uploads` returns them too. A secret is an upload of its own. */
  readonly uploads: readonly Upload[];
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
}

type Reply = { readonly result: unknown } | { readonly error: { readonly code: number; readonly message: string } };

const account = "0".repeat(32);
const noSuchWorker: Reply = { error: { code: 10007, message: "This Worker does not exist on your account." } };

export async function mockCloudflareApi(): Promise<CloudflareApi> {
  const uploads: Upload[] = [];
  const server = createServer((request, response) => {
    if (request.url === "/uploads") return void response.end(JSON.stringify(uploads));
    void replyTo(request, uploads).then((reply) => {
      const success = "result" in reply;
      const body = success ? { result: reply.result, errors: [] } : { result: null, errors: [reply.error] };
      response.writeHead(success ? 200 : 404, { "content-type": "application/json" });
      response.end(JSON.stringify({ success, messages: [], ...body }));
    });
  });
  const { url, stop } = await served(server);
  const env = { CLOUDFLARE_API_BASE_URL: url, CLOUDFLARE_API_TOKEN: "fake", CLOUDFLARE_ACCOUNT_ID: account };
  return { url, stop, env, uploads };
}

async function replyTo(request: IncomingMessage, uploads: Upload[]): Promise<Reply> {
  const path = String(request.url).replace(/\?.*/, "").replace(`/accounts/${account}/workers/`, "");
  const [collection, worker = "", ...rest] = path.split("/");
  const preview = rest[0] === "previews" ? rest.splice(1, 1)[0] : undefined;
  const route = [request.method, collection, ...rest].join(" ");
  const body = new Response(await buffer(request), {
    headers: { "content-type": `${request.headers["content-type"]}` },
  });
  const urls = [`https://${preview}-${worker}.invalid`];
  const exists = (name: string): boolean => uploads.some((upload) => upload.name === name);

  function store(name: string, bindings: readonly Binding[], result: object): Reply {
    const missing = bindings.find(({ service }) => service !== undefined && !exists(service));
    if (missing !== undefined)
      return { error: { code: 10143, message: `The Worker ${missing.service} was not found.` } };

    const entriesOf = (key: "service" | "text", type: string): Record<string, string> =>
      Object.fromEntries(bindings.filter((one) => one.type === type).map((one) => [one.name, String(one[key])]));
    uploads.push({ name, services: entriesOf("service", "service"), secrets: entriesOf("text", "secret_text") });
    return { result };
  }

  switch (route) {
    case "PUT scripts":
    case "POST scripts versions":
      return store(worker, await bindingsIn(body), { id: "version", resources: { script: {} }, metadata: {} });
    case "POST workers previews deployments":
      return store(`${worker}/${preview}`, await bindingsIn(body), { id: "deployment", urls });
    case "PUT scripts secrets":
      return exists(worker) ? store(worker, [(await body.json()) as Binding], {}) : noSuchWorker;
    case "GET services":
      return exists(worker) ? { result: { default_environment: { script: {} } } } : noSuchWorker;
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

async function bindingsIn(body: Response): Promise<readonly Binding[]> {
  const part = (await body.formData()).get("metadata") ?? "{}";
  const { bindings = [], env = {} } = JSON.parse(typeof part === "string" ? part : await part.text()) as Metadata;
  return [...bindings, ...Object.entries(env).map(([name, binding]) => ({ name, ...binding }))];
}
