/**
 * Whether the library runs on Cloudflare Workers. There one client may serve many requests, and the timers and fetches
 * of a request stop when it ends. So no call may wait for work that a call of another request has started (SPEC G14).
 */
export const isInWorker = (): boolean => "WebSocketPair" in globalThis;

type WaitUntil = (work: Promise<unknown>) => void;

interface Platform {
  readonly process?: { readonly getBuiltinModule?: (name: string) => { readonly waitUntil?: WaitUntil } | undefined };
}

/**
 * The function that lets work outlast the current request of a Worker. Undefined elsewhere, and in a Worker without
 * Node.js compatibility. An import of the module would break bundlers for other platforms.
 */
export const workerWaitUntil = (): WaitUntil | undefined =>
  isInWorker() ? (globalThis as Platform).process?.getBuiltinModule?.("cloudflare:workers")?.waitUntil : undefined;
