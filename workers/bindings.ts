/** The bindings of the Worker and its objects: Durable Objects, variables, secrets and other processes' entrypoints. */
import type { PeerEntrypoint } from "./adapters/connections.ts";
import type { JobsEntrypoint } from "./adapters/port.ts";
import type { Variables } from "./config.ts";

export interface Bindings extends Variables {
  readonly ACCEPTOR: DurableObjectNamespace;
  readonly REPLICA: DurableObjectNamespace;
  readonly CLOCK: DurableObjectNamespace;
  readonly CHECKER: DurableObjectNamespace;
  /** "true" if requests need no token. Public host names are then refused. */
  readonly SYNOD_OPEN?: string;
  /** The host names that a server without a token accepts, besides local ones. */
  readonly SYNOD_HOSTS?: string;
  /** Origins whose pages may read and write, separated by commas. `*`: all. */
  readonly SYNOD_ORIGINS?: string;
  /**
   * "false" if the runtime lacks `handle_cross_request_promise_resolution`, as in vitest's pool. Then a request cannot
   * wait for a promise that another one settles, and each request calls its replica separately.
   */
  readonly SYNOD_GATHER?: string;
  /** "false" on local servers: the WebSockets of watches keep their replica awake (`objects/replica/watches/awake-socket.ts`). */
  readonly SYNOD_HIBERNATE?: string;
  /** The root token, which may do everything. */
  readonly SYNOD_TOKEN?: string;
  /** A second root token, while clients change from one to the other. */
  readonly SYNOD_TOKEN_NEXT?: string;
  /** "true" or "false": whether the audit log is written. By default it is, unless requests need no token. */
  readonly SYNOD_AUDIT?: string;
  /** Authenticates the processes of a self-hosted cluster to each other. */
  readonly SYNOD_SECRET?: string;
  /** "true" if requests for the time need no token. */
  readonly SYNOD_PUBLIC_TIME?: string;
  /** The key that signs time receipts: Ed25519, PKCS #8 in base64. */
  readonly SYNOD_TIME_KEY?: string;
  /** "true" if a local server has generated `SYNOD_TIME_KEY` for this run only. */
  readonly SYNOD_TIME_KEY_EPHEMERAL?: string;
  /** "true" in Miniflare: without `SYNOD_TIME_KEY`, the isolate generates a key. A deployment has many isolates. */
  readonly SYNOD_TIME_KEY_GENERATE?: string;
  /** The bucket for scheduled backups. Absent: there are none. */
  readonly BACKUPS?: R2Bucket;
  /** For how many days scheduled backups are kept. */
  readonly SYNOD_BACKUP_DAYS?: string;
  /** The platform's rate limiter for time requests, if it is configured. */
  readonly TIME_RATE?: RateLimit;
  /** The URL at which an object reads the name of its data centre. Absent if no outside address may be called. */
  readonly SYNOD_TRACE_URL?: string;
  /** The lines to add, if the Worker does not declare `Clock` or `Checker`, or export `Jobs`. `synod/worker` sets it. */
  readonly SYNOD_UNDECLARED?: string;
  /** This Worker's export `Jobs`, if `jobs()` has made it. `synod/worker` sets it. */
  readonly SYNOD_OWN_JOBS?: JobsEntrypoint | undefined;
  /** `SYNOD_JOBS` and `SYNOD_JOBS_<name>`: service bindings to the export `Jobs` of other Workers. */
  readonly [jobs: `SYNOD_JOBS${string}`]: JobsEntrypoint | undefined;
  /** `PEER_<region>`: the entrypoint of the process with that region's objects. */
  readonly [peer: `PEER_${string}`]: PeerEntrypoint | undefined;
}
