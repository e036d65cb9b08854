/** Runs the production routes of the public API with a simulated request context. It interprets no paths itself. */
import { createHash } from "node:crypto";
import { integerBetween, seededRandom } from "../../../src/support/random.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { partsOf } from "../../../workers/http/routing/paths.ts";
import { inNamespace } from "../../../workers/replica-client/system.ts";

export interface HttpAnswer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

interface App {
  createHandler(
    enter: (request: Request, env: object, execution: object) => RequestContext | Promise<RequestContext>,
  ): Answering;
}
type Answering = (request: Request, env: object, execution: object) => Promise<Response> | Response;

/** The path is a variable so that the compiler skips the import: the types of Node and of Workers conflict. */
const app: string = "../../../workers/gateway/app.ts";
const routes = (await import(app)) as App;

interface Authentication {
  admitToken(
    this: void,
    context: RequestContext,
    request: Request,
    secret: string,
    mayBeForeign: boolean,
  ): RequestContext | Promise<RequestContext>;
}
const authenticationPath: string = "../../../workers/gateway/token-admission.ts";
const authentication = (await import(authenticationPath)) as Authentication;

export const { admitToken } = authentication;

const trafficPath: string = "../../../workers/gateway/traffic.ts";
export const { trafficOf, isRenewal } = (await import(trafficPath)) as {
  readonly trafficOf: (request: Pick<Request, "method" | "url">) => RequestContext["traffic"];
  readonly isRenewal: (request: Pick<Request, "method" | "url" | "headers">) => boolean;
};

const secrets = new WeakMap<Request, string>();

/** Makes the routes check this API token for the request. Any other request runs as the principal of its context. */
export function withToken(request: Request, secret: string): Request {
  secrets.set(request, secret);
  return request;
}

const surroundings = new WeakMap<Request, RequestContext>();

const answer = routes.createHandler((request) => {
  const context = surroundings.get(request);
  if (context === undefined) throw new Error(`no client sent ${request.url}`);
  const { namespace } = partsOf(request.url);
  const own = namespace === null || namespace === context.namespace ? context : inNamespace(context, namespace);
  const secret = secrets.get(request);
  return secret === undefined ? own : admitToken(own, request, secret, false);
});

/** @returns the whole answer, once its body has ended. */
export async function answerHttp(context: RequestContext, request: Request): Promise<HttpAnswer> {
  const response = await responseTo(context, request);
  const { status, headers, body } = response;
  if (body === null || !isWaitOfEtcd(request)) return { status, headers, text: await response.text() };
  let text = "";
  await readChunks(request, body.getReader(), (chunk) => (text += chunk));
  return { status, headers, text };
}

const isWaitOfEtcd = ({ url }: Request): boolean => /\/(lock\/lock|election\/campaign)$/.test(url);

/** A failed wait of etcd's API aborts its response after the error, which ends the body here. Any other abort throws. */
async function readChunks(
  request: Request,
  reader: ReadableStreamDefaultReader<Uint8Array>,
  each: (text: string) => void,
): Promise<void> {
  const decoder = new TextDecoder();
  let last = "";
  try {
    for (let step = await reader.read(); !step.done; step = await reader.read()) {
      last = decoder.decode(step.value, { stream: true });
      each(last);
    }
  } catch (error) {
    if (!isWaitOfEtcd(request) || !last.startsWith('{"error":')) throw error;
  }
}

/** @param each receives every chunk of the response body. A stream continues until its request is aborted. */
export async function followHttp(
  context: RequestContext,
  request: Request,
  each: (text: string) => void,
): Promise<void> {
  const { body } = await responseTo(context, request);
  if (body === null) return;
  const reader: ReadableStreamDefaultReader<Uint8Array> = body.getReader();
  const leave = (): void => context.afterwards(reader.cancel());
  // Like the platform, cancel the body when the client disconnects, even if that was before the response.
  if (request.signal.aborted) return leave();
  request.signal.addEventListener("abort", leave);
  await readChunks(request, reader, each);
}

/** @returns the response as soon as its head is known. */
export async function responseTo(context: RequestContext, request: Request): Promise<Response> {
  surroundings.set(request, context);
  const execution = {
    waitUntil: (work: Promise<unknown>) => context.afterwards(work),
  };
  return answer(request, {}, execution);
}

type CreateContext = (request: Request, env: object, execution: object, unchecked?: string) => RequestContext;
const fullAuthenticationPath: string = "../../../workers/gateway/authentication.ts";
export const { authenticate } = (await import(fullAuthenticationPath)) as {
  readonly authenticate: (
    request: Request,
    env: object,
    execution: object,
    create: CreateContext,
  ) => RequestContext | Promise<RequestContext>;
};

const creators = new WeakMap<Request, CreateContext>();

const answerAfterAuthentication = routes.createHandler((request, env, execution) => {
  const create = creators.get(request);
  if (create === undefined) throw new Error(`no client sent ${request.url}`);
  return authenticate(request, env, execution, create);
});

/**
 * Like `responseTo`, but the request's headers and the variables in `env` decide what it may do, as in a deployment.
 * @param createContext gets the namespace, if the gateway validates it later.
 */
export async function responseAfterAuthentication(
  request: Request,
  env: object,
  { afterwards }: Pick<RequestContext, "afterwards">,
  createContext: (unchecked?: string) => RequestContext,
): Promise<Response> {
  creators.set(request, (_request, _env, _execution, unchecked) => createContext(unchecked));
  return answerAfterAuthentication(request, env, { waitUntil: afterwards });
}

/** Makes `crypto.randomUUID` depend on the seed. @returns a function that restores it. */
export function drawUuids(seed: number): () => void {
  const random = seededRandom(seed);
  const draw = (): string => {
    const digits = Array.from({ length: 32 }, () => integerBetween(random, 0, 15).toString(16)).join("");
    return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  };
  Object.defineProperty(crypto, "randomUUID", { configurable: true, value: draw });
  return () => {
    Reflect.deleteProperty(crypto, "randomUUID");
  };
}

/**
 * Computes WebCrypto digests on this thread, because the timing of another thread is not deterministic.
 * @returns a function that restores the original.
 */
export function digestAtOnce(): () => void {
  const digest = async (_: string, data: ArrayBuffer | Uint8Array): Promise<ArrayBuffer> => {
    const bytes = data instanceof ArrayBuffer ? new Uint8Array(data) : data;
    return new Uint8Array(createHash("sha256").update(bytes).digest()).buffer;
  };
  // An earlier caller restores the original.
  if (Object.hasOwn(crypto.subtle, "digest")) return () => undefined;
  Object.defineProperty(crypto.subtle, "digest", { configurable: true, value: digest });
  return () => {
    Reflect.deleteProperty(crypto.subtle, "digest");
  };
}
