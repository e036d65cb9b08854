/** Measures the live heap of a workerd process through its inspector. */

/** What survives a garbage collection. */
export interface Heap {
  /** The number of functions, promises and objects of the runtime. A request that is never freed keeps some. */
  readonly handles: number;
  /** The size of all data, without compiled code. */
  readonly bytes: number;
}

export async function liveHeap(inspector: string): Promise<Heap> {
  const socket = new WebSocket(inspector);

  try {
    const chunks: string[] = [];
    await new Promise<void>((resolve, reject) => {
      const fail = (): void => reject(new Error("the inspector has sent no snapshot of the heap"));
      AbortSignal.timeout(120_000).addEventListener("abort", fail);
      socket.addEventListener("close", fail);
      socket.addEventListener("open", () => socket.send('{"id":1,"method":"HeapProfiler.takeHeapSnapshot"}'));
      socket.addEventListener("message", ({ data }) => {
        const { id, params } = JSON.parse(String(data)) as { id?: number; params?: { chunk?: string } };
        if (id === 1) resolve();
        else chunks.push(params?.chunk ?? "");
      });
    });
    return heapOf(JSON.parse(chunks.join("")) as Snapshot);
  } finally {
    socket.close();
  }
}

interface Snapshot {
  readonly snapshot: { readonly meta: { readonly node_fields: string[]; readonly node_types: [string[]] } };
  /** The fields of all nodes, in one flat list. */
  readonly nodes: readonly number[];
  readonly strings: readonly string[];
}

function heapOf({ snapshot: { meta }, nodes, strings }: Snapshot): Heap {
  const valueOf = (at: number, field: string): number => nodes[at + meta.node_fields.indexOf(field)] ?? 0;
  const heap = { handles: 0, bytes: 0 };
  for (let at = 0; at < nodes.length; at += meta.node_fields.length) {
    const [type, name = ""] = [meta.node_types[0][valueOf(at, "type")], strings[valueOf(at, "name")]];
    if (
      type === "closure" ||
      (type === "object" && name === "Promise") ||
      (type === "native" && name.startsWith("workerd /"))
    )
      heap.handles += 1;
    // Code grows for as long as V8 finds functions to compile.
    if (type !== "code") heap.bytes += valueOf(at, "self_size");
  }
  return heap;
}
