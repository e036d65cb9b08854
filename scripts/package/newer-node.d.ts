/** For `tsconfig.node20.json`: what the package uses of newer versions of Node. Each use has a fallback for Node 20. */

/** `src/launcher/file-lock.ts` locks only a socket if this module is missing. */
declare module "node:sqlite" {
  export class DatabaseSync {
    constructor(file: string);
    exec(sql: string): void;
    close(): void;
  }
}

/** Node 20 ignores these options, so the etcd bridge has the limit `cancelledCalls` there. */
declare module "http2" {
  interface SessionOptions {
    streamResetBurst?: number;
    streamResetRate?: number;
  }
}
