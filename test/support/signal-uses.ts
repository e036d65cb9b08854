/** The ways in which a program obeys a signal with the functions of the web platform. Runs in Node and in workerd. */

/** Starts work that only the signal ends. The promise then resolves or rejects. */
export type SignalUse = (signal: AbortSignal) => Promise<unknown>;

const abortOf = async (signal: AbortSignal): Promise<unknown> =>
  signal.aborted || new Promise((resolve) => signal.addEventListener("abort", resolve));

/** Keeps them from the garbage collector, because the signal of a collected request no longer follows its source. */
const requests = new Set<Request>();

const slowStream = (): ReadableStream =>
  new ReadableStream({
    async pull(controller) {
      await new Promise((resolve) => setTimeout(resolve, 100));
      controller.enqueue(new Uint8Array(1));
    },
  });

export const webUses: Readonly<Record<string, SignalUse>> = {
  listener: abortOf,
  onabort: async (signal) => new Promise((resolve) => void Reflect.set(signal, "onabort", resolve)),
  any: async (signal) => abortOf(AbortSignal.any([signal, new AbortController().signal])),
  request: async (signal) => {
    const request = new Request("http://127.0.0.1", { signal });
    requests.add(request);
    return abortOf(request.signal);
  },
  // workerd checks the signal only between two chunks.
  pipeTo: async (signal) => slowStream().pipeTo(new WritableStream(), { signal }),
};
