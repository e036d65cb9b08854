/** The namespaces of Durable Objects as Synod's code sees them: each call is counted, and carries its depth. */
import { currentHost } from "./host.ts";
import type { Identity } from "./state.ts";

export const depthHeader = "strict-depth";

/** The methods of the wrapper's objects (`objects.ts`). */
export interface WrapperStub {
  invoke(depth: number, method: string, args: readonly unknown[]): Promise<unknown>;
  evict(): Promise<void>;
  moveAlarm(): Promise<void>;
  fetch(request: Request): Promise<Response>;
}

/** The objects that were addressed, by id. An object does not always know its own name. */
export const identities = new Map<string, Identity>();

function identityOf(kind: string, name: string): Identity {
  const [namespace = "", region = "", standbyFor] = name.split("/");
  return { kind: standbyFor === undefined ? kind : "standby", region, namespace: kind === "clock" ? "" : namespace };
}

export function limitedNamespace(kind: string, namespace: DurableObjectNamespace): object {
  return {
    idFromName(name: string): DurableObjectId {
      const id = namespace.idFromName(name);
      identities.set(id.toString(), identityOf(kind, name));
      return id;
    },
    get(id: DurableObjectId, options?: DurableObjectNamespaceGetDurableObjectOptions): object {
      const stub = namespace.get(id, options) as unknown as WrapperStub;
      const methodOf =
        (method: string) =>
        async (...args: readonly unknown[]) =>
          call(stub, method, args);
      return new Proxy({}, { get: (_, method) => methodOf(String(method)) });
    },
  };
}

async function call(stub: WrapperStub, method: string, args: readonly unknown[]): Promise<unknown> {
  const host = currentHost();
  if (host === undefined) throw new Error(`${method} was called outside of a request or an object`);
  const depth = host.callObject();
  if (method !== "fetch") return host.delivered(stub.invoke(depth, method, args));
  const request = new Request(...(args as [string, RequestInit]));
  request.headers.set(depthHeader, String(depth));
  return host.delivered(stub.fetch(request));
}
