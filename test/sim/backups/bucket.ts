/** The bucket and the compression of scheduled backups, in virtual time. */
import { gzipSync } from "node:zlib";
import type { BackupPlace, WritableArchive } from "../../../src/backup/archive.ts";

/** Counts its calls as `BucketArchive` does. Each takes 100 ms. */
export class Bucket implements WritableArchive {
  calls = 0;
  /** Is awaited while a file is read or written. */
  onTransfer: (namespace: string, bytes: number) => Promise<void> = async () => undefined;
  /** Is called for each list and each upload, which R2 bills as its expensive "Class A" operations. */
  onClassA: () => void = () => undefined;
  readonly files = new Map<string, Uint8Array<ArrayBuffer>>();
  readonly #sleep: (ms: number) => Promise<unknown>;

  constructor(sleep: (ms: number) => Promise<unknown>) {
    this.#sleep = sleep;
  }

  async namespaces(): Promise<readonly string[]> {
    return this.#folders("");
  }

  async names(namespace: string): Promise<readonly string[]> {
    return this.#folders(`${namespace}/`);
  }

  async read({ namespace, name }: BackupPlace, file: string): Promise<Uint8Array<ArrayBuffer> | null> {
    await this.#call();
    const bytes = this.files.get(`${namespace}/${name}/${file}`) ?? null;
    await this.onTransfer(namespace, bytes?.length ?? 0);
    return bytes;
  }

  async write({ namespace, name }: BackupPlace, file: string, bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    this.onClassA();
    await this.#call();
    await this.onTransfer(namespace, bytes.length);
    this.files.set(`${namespace}/${name}/${file}`, bytes);
  }

  async remove({ namespace, name }: BackupPlace): Promise<void> {
    this.onClassA();
    for (let call = 0; call < 3; call += 1) await this.#call();
    for (const key of this.files.keys()) if (key.startsWith(`${namespace}/${name}/`)) this.files.delete(key);
  }

  async #folders(prefix: string): Promise<readonly string[]> {
    this.onClassA();
    await this.#call();
    const keys = [...this.files.keys()].filter((key) => key.startsWith(prefix));
    return [...new Set(keys.map((key) => key.slice(prefix.length, key.indexOf("/", prefix.length))))];
  }

  async #call(): Promise<void> {
    this.calls += 1;
    await this.#sleep(100);
  }
}

/** Replaces `CompressionStream`. Virtual time would run on while Node's thread pool compresses. */
export class SynchronousGzip extends TransformStream<Uint8Array, Uint8Array> {
  constructor() {
    const chunks: Uint8Array[] = [];
    super({
      transform: (chunk) => void chunks.push(chunk),
      flush: (output) => output.enqueue(gzipSync(Buffer.concat(chunks))),
    });
  }
}
