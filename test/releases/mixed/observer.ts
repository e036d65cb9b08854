/** Wraps the unchanged gateway of any version, and observes its calls to the objects. Runs inside the runtime. */

/** A request for this path returns the messages that replicas have answered. */
export const messagesPath = "/observed-messages";

/** Begins the line that the runtime prints if one side has not understood the other. */
export const misunderstood = "the versions do not understand each other";

type Environment = Readonly<Record<string, unknown>>;
type Stub = Readonly<Record<string, (...values: readonly unknown[]) => Promise<unknown>>>;

interface Namespace {
  idFromName(name: string): unknown;
  get(id: unknown, options: unknown): Stub;
}

interface Gateway {
  fetch(request: Request, environment: Environment, execution: unknown): Promise<Response> | Response;
}

/** What the observer takes from the gateway's own version. */
interface Decoders {
  readonly decodeClientReply: (message: unknown) => { readonly ok: boolean };
  readonly isTombstoneError: (error: unknown) => boolean;
}

const messages: unknown[] = [];

export function observed(gateway: Gateway, decoders: Decoders): Gateway {
  let observedEnvironment: Environment | undefined;

  return {
    fetch(request, environment, execution) {
      if (new URL(request.url).pathname === messagesPath) return Response.json(messages);

      observedEnvironment ??= withObservedObjects(environment, decoders);
      return gateway.fetch(request, observedEnvironment, execution);
    },
  };
}

function withObservedObjects(environment: Environment, decoders: Decoders): Environment {
  const namespaces = ["ACCEPTOR", "CHECKER", "CLOCK", "REPLICA"].map((binding): [string, Namespace] => {
    const original = environment[binding] as Namespace;
    const namespace: Namespace = {
      idFromName: (name) => original.idFromName(name),
      get: (id, options) => observedStub(original.get(id, options), decoders),
    };
    return [binding, namespace];
  });

  return { ...environment, ...Object.fromEntries(namespaces) };
}

function observedStub(stub: Stub, { decodeClientReply, isTombstoneError }: Decoders): Stub {
  async function call(method: string, values: readonly unknown[]): Promise<unknown> {
    const [, message] = values;
    const report = (problem: string): void =>
      console.log(`${misunderstood}: ${problem}. The call was ${method} with ${String(message).slice(0, 1000)}`);

    try {
      const reply = await stub[method]?.(...values);
      if (method !== "fromClient") return reply;

      const decoded = decodeClientReply(reply);
      if (decoded.ok) messages.push(message);
      else report(`the gateway refuses the reply: ${JSON.stringify(decoded)}`);
      return reply;
    } catch (error) {
      if (!isTombstoneError(error)) report(`the object refuses the call: ${String(error)}`);
      throw error;
    }
  }

  return new Proxy<Stub>(
    {},
    {
      get:
        (_, method) =>
        async (...values: unknown[]) =>
          call(String(method), values),
    },
  );
}
