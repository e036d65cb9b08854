/** The JSON of the HTTP API, as far as the client uses it. Do not edit: `npm run api` generates this file. */

export interface AcceptorStatusJson {
  readonly region: string;
  readonly reachable: boolean;
  readonly dataCentre?: string;
  /** Only an `enrolled` acceptor votes. */
  readonly identity?: "empty" | "minted" | "enrolled" | "retired" | "moved";
  /** The number of its durable replies. */
  readonly counter?: number;
  readonly promised?: {
    readonly round: number;
    readonly proposer: string;
    readonly incarnation: string;
  } | null;
  /** Votes up to this slot are deleted. */
  readonly floor?: number;
  readonly lastVoted?: number;
  /** The size of its database, with history. */
  readonly storedBytes?: number;
}

export interface AddResultJson {
  /** 201: added. 200: the queue already had this job. 422: not added, because the job `id` has its key. */
  readonly status: 200 | 201 | 422;
  readonly id: string;
  /** The waiting job that was cancelled for this one. */
  readonly replaced?: string;
  /** If the queue already had this job. */
  readonly state?: JobStateJson;
  /** The fields of the request that the existing job does not follow. */
  readonly ignored?: readonly ("delay" | "attempts")[];
  readonly code?: "job-key-reused";
}

export interface AddResultsJson {
  readonly results: readonly AddResultJson[];
}

export interface AttentionJson {
  readonly items: readonly AttentionItemJson[];
  /** The API token may not read everything, so items may be missing. */
  readonly filtered: boolean;
  /** The replica that was read. */
  readonly region: string | null;
  /** Since that replica last knew its state to be current. Null if unknown. */
  readonly ageMs: number | null;
}

export interface AttentionItemJson {
  readonly kind:
    | "no-majority"
    | "lost-region"
    | "dead-jobs"
    | "stalled-queue"
    | "failing-jobs"
    | "failed-runs"
    | "critical-service"
    | "held-lock"
    | "old-backup"
    | "server"
    | "unchecked";
  /** A `notice` says that something was not checked. */
  readonly severity: "critical" | "warning" | "notice";
  /** The queue, workflow, service, lock or region. */
  readonly name?: string;
  /** Present if `name` is base64 instead of text. */
  readonly nameEncoding?: "base64";
  /** Of the jobs, failed attempts, runs, instances or waiters. */
  readonly count?: number;
  readonly message: string;
  /** The command line that shows the cause, or repairs it. */
  readonly command: string;
}

export interface BackoffJson {
  /** The pause after the first failure, in seconds. By default `5`. */
  readonly delay?: number;
  /** Each pause is this many times as long as the previous pause. By default `2`. */
  readonly factor?: number;
  /** The longest pause, in seconds. By default `3600`. */
  readonly max?: number;
  /** Each pause is shortened by a random fraction of up to this value, from 0 to 1. By default `0.5`. */
  readonly jitter?: number;
}

export interface BackupPageJson {
  /** When the backup began, in ms since 1970. */
  readonly time: number;
  readonly slot: number;
  /** The revision that was read or written. */
  readonly revision: number;
  /** In ms since 1970. */
  readonly logTime: number;
  /** As in the files of a backup. */
  readonly lines: readonly {
    readonly type: string;
  }[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export interface BackupStatusJson {
  /** The last good backup. A scheduled run that finds no change renews `time`. */
  readonly last: {
    /** In ms since 1970. */
    readonly time: number;
    readonly ageMs: number;
    readonly revision: number;
    readonly by: "command" | "schedule";
  } | null;
  /** Of the schedule's last run. */
  readonly failure: {
    /** In ms since 1970. */
    readonly time: number;
    readonly message: string;
  } | null;
}

export type BatchResultJson =
  | {
      readonly status: 200;
      readonly key: string;
      /** Present if `key` is base64 instead of text. */
      readonly keyEncoding?: "base64";
      /** Missing with `keysOnly`. */
      readonly value?: string;
      /** Present if `value` is base64 instead of text. */
      readonly encoding?: "base64";
      /** Of the value in bytes, in `GET /kv` with `keysOnly`. */
      readonly size?: number;
      readonly createRevision: number;
      /** The revision that last changed the key. */
      readonly modRevision: number;
      /** The number of writes since the key was created. */
      readonly version: number;
      readonly lease?: string;
      /** The revision that was read or written. */
      readonly revision: number;
    }
  | {
      readonly status: 200 | 201;
      readonly key: string;
      /** Present if `key` is base64 instead of text. */
      readonly keyEncoding?: "base64";
      /** The revision that was read or written. */
      readonly revision: number;
      /** The number of writes since the key was created. */
      readonly version: number;
      readonly createRevision: number;
    }
  | {
      readonly status: 200;
      readonly key: string;
      /** Present if `key` is base64 instead of text. */
      readonly keyEncoding?: "base64";
      /** Whether the key existed. */
      readonly deleted: boolean;
      /** The revision that was read or written. */
      readonly revision: number;
    }
  | {
      readonly status: number;
      readonly problem: ProblemJson;
    }
  | {
      readonly status: 200;
      readonly key: string;
      /** Present if `key` is base64 instead of text. */
      readonly keyEncoding?: "base64";
      /** The counter's new value. */
      readonly value: number;
      /** The revision that was read or written. */
      readonly revision: number;
    };

export interface BatchResultsJson {
  readonly results: readonly BatchResultJson[];
}

export interface BulkChangeJson {
  readonly queue: string;
  /** The jobs that were in the state when the request arrived. A finished retry counts those that it has retried. */
  readonly jobs: number;
  /** False: the change is listed under `pending` of the queue until it is finished. */
  readonly finished: boolean;
}

export type ChangeJson =
  | {
      readonly type: "put";
      readonly key: string;
      /** Present if `key` is base64 instead of text. */
      readonly keyEncoding?: "base64";
      /** Missing with `keysOnly`. */
      readonly value?: string;
      /** Present if `value` is base64 instead of text. */
      readonly encoding?: "base64";
      /** Of the value in bytes, in `GET /kv` with `keysOnly`. */
      readonly size?: number;
      readonly createRevision: number;
      /** The revision that last changed the key. */
      readonly modRevision: number;
      /** The number of writes since the key was created. */
      readonly version: number;
      readonly lease?: string;
      /** The id of the API token that made the change. Absent for root and for Synod itself. */
      readonly author?: string;
      /** With `previous=true`. */
      readonly previous?: EntryJson | null;
    }
  | {
      readonly type: "delete";
      readonly key: string;
      /** Present if `key` is base64 instead of text. */
      readonly keyEncoding?: "base64";
      readonly modRevision: number;
      /** The id of the API token that made the change. Absent for root and for Synod itself. */
      readonly author?: string;
      /** With `previous=true`. */
      readonly previous?: EntryJson | null;
    };

export interface CheckJson {
  readonly id: string;
  readonly kind: "ttl" | "http" | "tcp" | "grpc" | "command" | "alias" | "plain";
  readonly name?: string;
  readonly notes?: string;
  /** In seconds. */
  readonly deregisterAfter?: number;
  /** Seconds for which a reported status counts. */
  readonly ttl?: number;
  readonly url?: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly followsRedirects?: boolean;
  readonly skipVerify?: boolean;
  readonly host?: string;
  readonly port?: number;
  readonly service?: string;
  readonly tls?: boolean;
  readonly args?: readonly string[];
  /** In seconds. */
  readonly interval?: number;
  /** In seconds. */
  readonly timeout?: number;
  readonly successBeforePassing?: number;
  readonly failuresBeforeCritical?: number;
  readonly node?: string;
  readonly instance?: string;
  readonly status: CheckStatusJson;
  readonly output: string;
}

export type CheckDefinitionJson =
  | {
      readonly kind: "ttl";
      /** The default id is `service:{instance}`. If the instance has several checks, the default ids are `service:{instance}:1` and so on. */
      readonly id?: string;
      /** A title for people. The default is the id. */
      readonly name?: string;
      /** A description of the check for people. */
      readonly notes?: string;
      /** Synod removes the instance when this check has been critical for this many seconds. */
      readonly deregisterAfter?: number;
      /** The status before the first result, by default `critical`. An `alias` check does not accept this field. */
      readonly status?: "passing" | "warning" | "critical";
      /** The output of the check before the first result. */
      readonly output?: string;
      /** Seconds for which a reported status counts, 1 to 86,400. */
      readonly ttl: number;
    }
  | {
      readonly kind: "http";
      /** The default id is `service:{instance}`. If the instance has several checks, the default ids are `service:{instance}:1` and so on. */
      readonly id?: string;
      /** A title for people. The default is the id. */
      readonly name?: string;
      /** A description of the check for people. */
      readonly notes?: string;
      /** Synod removes the instance when this check has been critical for this many seconds. */
      readonly deregisterAfter?: number;
      /** The status before the first result, by default `critical`. An `alias` check does not accept this field. */
      readonly status?: "passing" | "warning" | "critical";
      /** The output of the check before the first result. */
      readonly output?: string;
      /** The seconds between two runs of the check, from 1 to 3,600. */
      readonly interval: number;
      /** The seconds that one run may take, by default 10. The timeout cannot exceed 60 or the interval. */
      readonly timeout?: number;
      /** How many results in a row are needed to change the status, from 0 to 100. By default `0`. */
      readonly successBeforePassing?: number;
      /** How many results in a row are needed to change the status, from 0 to 100. By default `0`. */
      readonly failuresBeforeCritical?: number;
      /** The URL to request. A response with the status 2xx is passing, and 429 is a warning. */
      readonly url: string;
      /** The HTTP method of the check's request. By default `"GET"`. */
      readonly method?: string;
      /** The headers of the check's request. */
      readonly headers?: Readonly<Record<string, string>>;
      /** The body of the check's request. */
      readonly body?: string;
      /** With `true`, the check accepts every TLS certificate. */
      readonly skipVerify?: boolean;
    }
  | {
      readonly kind: "tcp";
      /** The default id is `service:{instance}`. If the instance has several checks, the default ids are `service:{instance}:1` and so on. */
      readonly id?: string;
      /** A title for people. The default is the id. */
      readonly name?: string;
      /** A description of the check for people. */
      readonly notes?: string;
      /** Synod removes the instance when this check has been critical for this many seconds. */
      readonly deregisterAfter?: number;
      /** The status before the first result, by default `critical`. An `alias` check does not accept this field. */
      readonly status?: "passing" | "warning" | "critical";
      /** The output of the check before the first result. */
      readonly output?: string;
      /** The seconds between two runs of the check, from 1 to 3,600. */
      readonly interval: number;
      /** The seconds that one run may take, by default 10. The timeout cannot exceed 60 or the interval. */
      readonly timeout?: number;
      /** How many results in a row are needed to change the status, from 0 to 100. By default `0`. */
      readonly successBeforePassing?: number;
      /** How many results in a row are needed to change the status, from 0 to 100. By default `0`. */
      readonly failuresBeforeCritical?: number;
      /** An IP address or a host name. */
      readonly host: string;
      /** 1 to 65535. */
      readonly port: number;
    }
  | {
      readonly kind: "grpc";
      /** The default id is `service:{instance}`. If the instance has several checks, the default ids are `service:{instance}:1` and so on. */
      readonly id?: string;
      /** A title for people. The default is the id. */
      readonly name?: string;
      /** A description of the check for people. */
      readonly notes?: string;
      /** Synod removes the instance when this check has been critical for this many seconds. */
      readonly deregisterAfter?: number;
      /** The status before the first result, by default `critical`. An `alias` check does not accept this field. */
      readonly status?: "passing" | "warning" | "critical";
      /** The output of the check before the first result. */
      readonly output?: string;
      /** The seconds between two runs of the check, from 1 to 3,600. */
      readonly interval: number;
      /** The seconds that one run may take, by default 10. The timeout cannot exceed 60 or the interval. */
      readonly timeout?: number;
      /** How many results in a row are needed to change the status, from 0 to 100. By default `0`. */
      readonly successBeforePassing?: number;
      /** How many results in a row are needed to change the status, from 0 to 100. By default `0`. */
      readonly failuresBeforeCritical?: number;
      readonly host: string;
      readonly port: number;
      /** The gRPC service to check. By default, the whole server is checked. */
      readonly service?: string;
      /** By default `false`. */
      readonly tls?: boolean;
      readonly skipVerify?: boolean;
    }
  | {
      readonly kind: "command";
      /** The default id is `service:{instance}`. If the instance has several checks, the default ids are `service:{instance}:1` and so on. */
      readonly id?: string;
      /** A title for people. The default is the id. */
      readonly name?: string;
      /** A description of the check for people. */
      readonly notes?: string;
      /** Synod removes the instance when this check has been critical for this many seconds. */
      readonly deregisterAfter?: number;
      /** The status before the first result, by default `critical`. An `alias` check does not accept this field. */
      readonly status?: "passing" | "warning" | "critical";
      /** The output of the check before the first result. */
      readonly output?: string;
      /** The seconds between two runs of the check, from 1 to 3,600. */
      readonly interval: number;
      /** The seconds that one run may take, by default 10. The timeout cannot exceed 60 or the interval. */
      readonly timeout?: number;
      /** How many results in a row are needed to change the status, from 0 to 100. By default `0`. */
      readonly successBeforePassing?: number;
      /** How many results in a row are needed to change the status, from 0 to 100. By default `0`. */
      readonly failuresBeforeCritical?: number;
      /** The program and its arguments. */
      readonly args: readonly string[];
    }
  | {
      readonly kind: "alias";
      /** The default id is `service:{instance}`. If the instance has several checks, the default ids are `service:{instance}:1` and so on. */
      readonly id?: string;
      /** A title for people. The default is the id. */
      readonly name?: string;
      /** A description of the check for people. */
      readonly notes?: string;
      /** Synod removes the instance when this check has been critical for this many seconds. */
      readonly deregisterAfter?: number;
      /** The status before the first result, by default `critical`. An `alias` check does not accept this field. */
      readonly status?: "passing" | "warning" | "critical";
      /** The output of the check before the first result. */
      readonly output?: string;
      /** The node whose health this check mirrors. By default `"synod"`. */
      readonly node?: string;
      /** The instance whose health this check mirrors. By default, the check mirrors the node itself. */
      readonly instance?: string | null;
    }
  | {
      readonly kind: "plain";
      /** The default id is `service:{instance}`. If the instance has several checks, the default ids are `service:{instance}:1` and so on. */
      readonly id?: string;
      /** A title for people. The default is the id. */
      readonly name?: string;
      /** A description of the check for people. */
      readonly notes?: string;
      /** Synod removes the instance when this check has been critical for this many seconds. */
      readonly deregisterAfter?: number;
      /** The status before the first result, by default `critical`. An `alias` check does not accept this field. */
      readonly status?: "passing" | "warning" | "critical";
      /** The output of the check before the first result. */
      readonly output?: string;
    };

export type CheckStatusJson = "passing" | "warning" | "critical";

export interface CheckerStatusJson {
  readonly region: string;
  readonly reachable: boolean;
  readonly alarmAt?: number | null;
  readonly checks?: number | null;
  /** Checks that do not run. */
  readonly unserved?: number | null;
  /** Targets that are slow or hang. */
  readonly slow?: number;
  /** How late checks run. */
  readonly lateMs?: number;
}

export interface ClaimJson {
  readonly jobs: readonly ClaimedJobJson[];
  /** In seconds. */
  readonly lease: number;
}

export interface ClaimedJobJson {
  readonly id: string;
  readonly attempt: number;
  /** The fencing token of this attempt. */
  readonly token: number;
  /** Any JSON. */
  readonly data: unknown;
  /** That of an earlier attempt, or null. */
  readonly checkpoint: unknown;
  readonly key?: string;
  /** Seconds until the attempt must stop, if the queue has a timeout. */
  readonly timeout?: number;
}

export interface ClockStatusJson {
  readonly region: string;
  readonly reachable: boolean;
  readonly dataCentre?: string;
  /** Compared with the gateway's clock. */
  readonly offsetMs?: number;
  /** The round trip of the measurement. */
  readonly delayMs?: number;
  /** Compared with the median of all regions. */
  readonly leadMs?: number;
}

export interface ClocksJson {
  readonly dataCentre: string;
  readonly region: string | null;
  readonly now: number;
  /** The resolution of the stamps. */
  readonly tick_ms: number;
  readonly precision: number;
  /** 3 if the clock is not synchronised, else 0. */
  readonly leap: number;
  readonly leap_policy: string;
  readonly stratum: number;
  readonly root_delay_ms: number;
  readonly root_dispersion_ms: number;
  /** The greatest possible error of a stamp. */
  readonly radius_ms: number;
  /** The part of the error that is not measured. */
  readonly assumed_error_ms: number;
  /** The shortest polling interval. */
  readonly min_interval_s: number;
  /** UTC minus the gateway's clock. Null without a majority. */
  readonly agreed: {
    readonly low_ms: number;
    readonly high_ms: number;
    readonly offset_ms: number;
    readonly radius_ms: number;
  } | null;
  /** Why there is no majority. */
  readonly refusal?: string;
  /** Whether the clock agrees with the majority. Null without one. */
  readonly truechimer: boolean | null;
  readonly regions: readonly (
    | {
        readonly region: string;
        readonly reachable: boolean;
        readonly dataCentre: string;
        readonly t1: number;
        readonly t2: number;
        readonly t3: number;
        readonly t4: number;
        readonly offset_ms: number;
        readonly delay_ms: number;
        readonly error_bound_ms: number;
        readonly rounds: number;
        /** Whether the clock agrees with the majority. Null without one. */
        readonly truechimer: boolean | null;
      }
    | {
        readonly region: string;
        readonly reachable: boolean;
      }
  )[];
}

export interface CurrentTokenJson {
  readonly id: string;
  readonly name: string;
  readonly rules: readonly TokenRuleJson[];
  readonly expires: number | null;
  /** The IP addresses and CIDR ranges from which the token works. An empty list allows all addresses. */
  readonly addresses: readonly string[];
  /** The requests per second that the token may make, counted separately in each instance of the Worker. */
  readonly rate: number | null;
  /** The largest request body that the token may send, in bytes. */
  readonly maxBytes: number | null;
  /** It may do everything, and has no rules. */
  readonly root: boolean;
  /** This server asks for no token. */
  readonly open: boolean;
  /** The identity in the JWT for which it was exchanged. */
  readonly subject: string | null;
  /** The revision that last changed it, or 0 for root. */
  readonly revision: number;
}

export interface DecisionJson {
  readonly id: string;
  readonly value: string;
  /** Present if `value` is base64 instead of text. */
  readonly encoding?: "base64";
  /** How this gateway learned the value. */
  readonly ballot: {
    readonly round: number;
    readonly proposer: string;
  };
  readonly acceptors: readonly string[];
  /** After a proposal: whether this very proposal was chosen. */
  readonly yours?: boolean;
}

export interface ElectedJson {
  readonly name: string;
  /** Present if `name` is base64 instead of text. */
  readonly nameEncoding?: "base64";
  /** The fencing token. It grows from one holder to the next. */
  readonly token: number;
  /** In seconds. */
  readonly ttl: number;
  readonly value: string;
  /** Present if `value` is base64 instead of text. */
  readonly encoding?: "base64";
}

export interface ElectionPageJson {
  readonly elections: readonly {
    readonly name: string;
    /** Present if `name` is base64 instead of text. */
    readonly nameEncoding?: "base64";
    readonly leader: {
      /** The fencing token. It grows from one holder to the next. */
      readonly token: number;
      /** In seconds. */
      readonly ttl: number;
      readonly value: string;
      /** Present if `value` is base64 instead of text. */
      readonly encoding?: "base64";
      readonly modRevision: number;
      /** The name from the header `Synod-Owner`. */
      readonly owner?: string;
      /** When the holder or leader became the first, or a waiter began to wait, in ms since 1970. */
      readonly since?: number;
      /** Seconds until the entry expires without a renewal. */
      readonly remaining?: number;
    };
    /** The number of entries that wait behind it. */
    readonly waiting: number;
  }[];
  /** The revision that was read or written. */
  readonly revision: number;
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export interface EntryJson {
  readonly key: string;
  /** Present if `key` is base64 instead of text. */
  readonly keyEncoding?: "base64";
  /** Missing with `keysOnly`. */
  readonly value?: string;
  /** Present if `value` is base64 instead of text. */
  readonly encoding?: "base64";
  /** Of the value in bytes, in `GET /kv` with `keysOnly`. */
  readonly size?: number;
  readonly createRevision: number;
  /** The revision that last changed the key. */
  readonly modRevision: number;
  /** The number of writes since the key was created. */
  readonly version: number;
  readonly lease?: string;
}

export interface FlagsPageJson {
  readonly keys: readonly {
    readonly key: string;
    /** Present if `key` is base64 instead of text. */
    readonly keyEncoding?: "base64";
    /** A decimal number from 1 to 2^64 - 1. */
    readonly flags: string;
  }[];
  /** The revision that was read or written. */
  readonly revision: number;
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export interface InstanceJson {
  readonly instance: string;
  /** Missing for the instances of this API. */
  readonly node?: string;
  /** An IP address or a host name. An instance from Consul's API can have other text. */
  readonly address: string;
  readonly port: number;
  readonly protocol: "tcp" | "udp";
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  readonly weights: {
    readonly passing: number;
    readonly warning: number;
  };
  /** In seconds. */
  readonly ttl?: number;
  readonly region: string;
  readonly status: CheckStatusJson;
  /** It missed its renewal together with many others, and is kept for now. */
  readonly suspect: boolean;
  readonly checks: readonly CheckJson[];
  readonly nodeChecks?: readonly CheckJson[];
  readonly createRevision: number;
  readonly modRevision: number;
}

export type InstanceResultJson =
  | {
      readonly service: string;
      readonly instance: string;
      readonly status: 200 | 201;
      /** The revision that was read or written. */
      readonly revision: number;
      readonly renewed: boolean;
    }
  | {
      readonly service: string;
      readonly instance: string;
      readonly status: 200;
      /** In seconds. */
      readonly ttl: number;
    }
  | {
      readonly service: string;
      readonly instance: string;
      readonly status: 200;
      readonly deleted: boolean;
      /** The revision that was read or written. */
      readonly revision: number;
    }
  | {
      readonly service: string;
      readonly instance: string;
      readonly status: number;
      readonly problem: ProblemJson;
    };

export interface InstanceResultsJson {
  readonly register: readonly InstanceResultJson[];
  readonly renew: readonly InstanceResultJson[];
  readonly deregister: readonly InstanceResultJson[];
}

export interface JobJson {
  readonly id: string;
  readonly queue: string;
  readonly state: JobStateJson;
  /** Why it waits. */
  readonly waiting?: WaitingJson;
  readonly key?: string;
  readonly group?: string;
  /** The run that added the job. */
  readonly run?: string;
  readonly step?: string;
  readonly index?: number;
  readonly priority: number;
  /** The attempts that have begun. */
  readonly attempts: number;
  /** While it runs: the fencing token of the attempt. */
  readonly token?: number;
  readonly worker?: string | null;
  /** Any JSON. */
  readonly data: unknown;
  readonly progress?: number;
  /** Any JSON. */
  readonly checkpoint?: unknown;
  /** Any JSON. */
  readonly result?: unknown;
  readonly errors?: readonly {
    readonly attempt: number;
    /** In ms since 1970. */
    readonly at: number;
    readonly message: string;
  }[];
  /** In ms since 1970. */
  readonly createdAt: number;
  /** In ms since 1970. */
  readonly readyAt?: number;
  /** In ms since 1970. */
  readonly endedAt?: number;
  /** The last 10 failed attempts, oldest first, and then the one that runs or has ended the job. */
  readonly history?: readonly JobAttemptJson[];
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface JobAddedJson {
  readonly id: string;
  /** The waiting job that was cancelled for this one. */
  readonly replaced?: string;
  /** If the queue already had this job. */
  readonly state?: JobStateJson;
  /** The fields of the request that the existing job does not follow. */
  readonly ignored?: readonly ("delay" | "attempts")[];
}

export interface JobAttemptJson {
  /** Counts from 1, and from 1 again after a retry of the ended job. */
  readonly attempt: number;
  readonly state: "running" | "done" | "failed" | "cancelled";
  /** The name that the worker gave in its claim. */
  readonly worker?: string;
  /** Absent if the attempt began before version 0.4.0. */
  readonly startedAt?: number;
  /** In ms since 1970. */
  readonly endedAt?: number;
  /** Why the attempt has failed. */
  readonly message?: string;
  readonly stack?: string;
}

export interface JobChangedJson {
  readonly id: string;
  readonly state: JobStateJson;
  /** After a retry: the job keeps the delay that it was added with until then. */
  readonly readyAt?: number;
}

export interface JobPageJson {
  readonly jobs: readonly {
    readonly id: string;
    readonly queue: string;
    readonly state: JobStateJson;
    /** Why it waits. */
    readonly waiting?: WaitingJson;
    readonly key?: string;
    readonly group?: string;
    /** The run that added the job. */
    readonly run?: string;
    readonly step?: string;
    readonly index?: number;
    readonly priority: number;
    /** The attempts that have begun. */
    readonly attempts: number;
    /** While it runs: the fencing token of the attempt. */
    readonly token?: number;
    readonly worker?: string | null;
    /** Any JSON. */
    readonly data?: unknown;
    readonly progress?: number;
    /** Any JSON. */
    readonly checkpoint?: unknown;
    /** Any JSON. */
    readonly result?: unknown;
    readonly errors?: readonly {
      readonly attempt: number;
      /** In ms since 1970. */
      readonly at: number;
      readonly message: string;
    }[];
    /** In ms since 1970. */
    readonly createdAt: number;
    /** In ms since 1970. */
    readonly readyAt?: number;
    /** In ms since 1970. */
    readonly endedAt?: number;
    /** Instead of large `data`: its size. */
    readonly dataBytes?: number;
  }[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
  /** The revision that was read or written. */
  readonly revision: number;
}

export type JobStateJson = "waiting" | "running" | "cancelling" | "done" | "dead" | "cancelled";

export interface KeyPageJson {
  readonly keys: readonly EntryJson[];
  /** With `separator`. Each prefix ends with it. */
  readonly folders?: readonly {
    readonly prefix: string;
    /** Present if `prefix` is base64 instead of text. */
    readonly prefixEncoding?: "base64";
  }[];
  /** The revision that was read or written. */
  readonly revision: number;
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export interface LeaderJson {
  readonly name: string;
  /** Present if `name` is base64 instead of text. */
  readonly nameEncoding?: "base64";
  /** The fencing token. It grows from one holder to the next. */
  readonly token: number;
  /** In seconds. */
  readonly ttl: number;
  readonly value: string;
  /** Present if `value` is base64 instead of text. */
  readonly encoding?: "base64";
  readonly modRevision: number;
  /** The name from the header `Synod-Owner`. */
  readonly owner?: string;
  /** When the holder or leader became the first, or a waiter began to wait, in ms since 1970. */
  readonly since?: number;
  /** Seconds until the entry expires without a renewal. */
  readonly remaining?: number;
  /** With `waiting=true`. */
  readonly waiting?: readonly {
    /** The fencing token. It grows from one holder to the next. */
    readonly token: number;
    /** In seconds. */
    readonly ttl: number;
    readonly value: string;
    /** Present if `value` is base64 instead of text. */
    readonly encoding?: "base64";
    readonly modRevision: number;
    /** The name from the header `Synod-Owner`. */
    readonly owner?: string;
    /** When the holder or leader became the first, or a waiter began to wait, in ms since 1970. */
    readonly since?: number;
    /** Seconds until the entry expires without a renewal. */
    readonly remaining?: number;
  }[];
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface LeaderEventJson {
  /** The fencing token. It grows from one holder to the next. */
  readonly token: number;
  /** In seconds. */
  readonly ttl: number;
  readonly value: string;
  /** Present if `value` is base64 instead of text. */
  readonly encoding?: "base64";
  readonly modRevision: number;
}

export interface LeaseJson {
  readonly id: string;
  /** In seconds. */
  readonly ttl: number;
  /** In seconds, by the acceptors' clocks. */
  readonly remaining: number;
  readonly keys?: readonly {
    readonly key: string;
    /** Present if `key` is base64 instead of text. */
    readonly keyEncoding?: "base64";
  }[];
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface LeaseGrantedJson {
  readonly id: string;
  /** In seconds. */
  readonly ttl: number;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface LeasePageJson {
  readonly leases: readonly {
    readonly id: string;
    /** In seconds. */
    readonly ttl: number;
    /** In seconds, by the acceptors' clocks. */
    readonly remaining: number;
  }[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface LeaseRevokedJson {
  readonly id: string;
  readonly revoked: true;
  readonly deletedKeys: number;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface LimitPageJson {
  readonly limits: readonly {
    readonly name: string;
    /** That of the last allowed call, like `per`. */
    readonly limit: number;
    /** In seconds. */
    readonly per: number;
    readonly allowed: boolean;
    /** The permits that are left. */
    readonly remaining: number;
    /** Seconds until `cost` permits are available, rounded up. 0 if the call is allowed. */
    readonly retryAfter: number;
    /** The same time in ms. */
    readonly retryAfterMs: number;
    /** The ms until all permits are available. */
    readonly resetAfterMs: number;
  }[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export type LimitResultJson =
  | {
      readonly status: 200;
      readonly allowed: boolean;
      /** The permits that are left. */
      readonly remaining: number;
      /** Seconds until `cost` permits are available, rounded up. 0 if the call is allowed. */
      readonly retryAfter: number;
      /** The same time in ms. */
      readonly retryAfterMs: number;
      /** The ms until all permits are available. */
      readonly resetAfterMs: number;
      /** With `reserve`: the permits that were taken besides `cost`. */
      readonly reserved?: number;
      /** They may be handed out for this many ms after the request was first sent. */
      readonly reservedMs?: number;
    }
  | {
      readonly status: number;
      readonly problem: ProblemJson;
    };

export interface LimitStandingJson {
  readonly allowed: boolean;
  /** The permits that are left. */
  readonly remaining: number;
  /** Seconds until `cost` permits are available, rounded up. 0 if the call is allowed. */
  readonly retryAfter: number;
  /** The same time in ms. */
  readonly retryAfterMs: number;
  /** The ms until all permits are available. */
  readonly resetAfterMs: number;
}

export interface LimitTakenJson {
  readonly allowed: boolean;
  /** The permits that are left. */
  readonly remaining: number;
  /** Seconds until `cost` permits are available, rounded up. 0 if the call is allowed. */
  readonly retryAfter: number;
  /** The same time in ms. */
  readonly retryAfterMs: number;
  /** The ms until all permits are available. */
  readonly resetAfterMs: number;
  /** With `reserve`: the permits that were taken besides `cost`. */
  readonly reserved?: number;
  /** They may be handed out for this many ms after the request was first sent. */
  readonly reservedMs?: number;
}

export interface ListedQueueJson {
  readonly queue: string;
  /** In seconds. */
  readonly lease: number;
  readonly timeout: number | null;
  readonly attempts: number;
  readonly backoff: {
    /** In seconds. */
    readonly delay: number;
    readonly factor: number;
    /** In seconds. */
    readonly max: number;
    readonly jitter: number;
  };
  readonly concurrency: number | null;
  readonly perGroup: number | null;
  /** Absent before version 0.4.0. */
  readonly ordered?: boolean;
  readonly rate: {
    readonly jobs: number;
    /** In seconds. */
    readonly per: number;
  } | null;
  readonly ratePerGroup: {
    readonly jobs: number;
    /** In seconds. */
    readonly per: number;
  } | null;
  /** In seconds. */
  readonly startWithin: number;
  readonly push?: {
    readonly url: string;
    readonly headerNames: readonly string[];
    /** In seconds. */
    readonly timeout: number;
    /** How many secrets sign each push. Absent: none. */
    readonly secrets?: number;
  };
  readonly paused: boolean;
  readonly jobs: {
    readonly waiting: number;
    readonly running: number;
    readonly done: number;
    readonly dead: number;
    readonly cancelled: number;
  };
  /** Why it waits. */
  readonly waiting?: WaitingJson;
  /** The data, large checkpoints and long errors of waiting, running and dead jobs. */
  readonly bytes: number;
  /** With `throughput=true`. */
  readonly throughput?: ThroughputJson;
  /** Where a Worker has a handler for the queue: the export `Jobs`, or a service binding. */
  readonly handler?: string;
  /** While the push URL refuses requests: when the next one may be sent, in ms since 1970, and the last refusal. */
  readonly pushBackoff?: {
    readonly until: number;
    readonly message: string;
  };
  /** Bulk changes that are not finished, in their order. */
  readonly pending: readonly {
    readonly action: "retry" | "delete";
    readonly state: "waiting" | "running" | "done" | "dead" | "cancelled" | "all";
  }[];
  /** Since when the oldest ready job has waited, in ms since 1970. */
  readonly oldestReadyAt?: number | null;
}

export interface LockJson {
  readonly name: string;
  /** Present if `name` is base64 instead of text. */
  readonly nameEncoding?: "base64";
  readonly holder: LockEntryJson | null;
  readonly waiting: readonly LockEntryJson[];
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface LockEntryJson {
  /** The fencing token. It grows from one holder to the next. */
  readonly token: number;
  readonly owner: string | null;
  /** In seconds. */
  readonly ttl: number;
  /** When the holder or leader became the first, or a waiter began to wait, in ms since 1970. */
  readonly since?: number;
  /** Seconds until the entry expires without a renewal. */
  readonly remaining?: number;
}

export interface LockPageJson {
  readonly locks: readonly {
    readonly name: string;
    /** Present if `name` is base64 instead of text. */
    readonly nameEncoding?: "base64";
    readonly holder: LockEntryJson;
    /** The number of entries that wait behind it. */
    readonly waiting: number;
  }[];
  /** The revision that was read or written. */
  readonly revision: number;
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export interface LockTakenJson {
  readonly name: string;
  /** Present if `name` is base64 instead of text. */
  readonly nameEncoding?: "base64";
  /** The fencing token. It grows from one holder to the next. */
  readonly token: number;
  /** In seconds. */
  readonly ttl: number;
  readonly owner: string | null;
}

export interface LookupJson {
  readonly service: string;
  readonly instances: readonly InstanceJson[];
  /** The revision that last changed what this response depends on. */
  readonly index: number;
  /** The revision that was read or written. */
  readonly revision: number;
  /** There are further instances. */
  readonly more: boolean;
  /** Continues the list. Null on the last page. */
  readonly cursor?: string | null;
  /** The age of this local response is unknown or above 30 s. */
  readonly stale?: true;
}

export interface MoveJson {
  readonly prefix: string;
  /** Present if `prefix` is base64 instead of text. */
  readonly prefixEncoding?: "base64";
  /** The namespace to which the keys move. */
  readonly to: string;
  /** `copying`: writes go on. `frozen`: they get `prefix-frozen`. `moved`: they get `prefix-moved`. */
  readonly state: "copying" | "frozen" | "moved";
  /** The revision that gave the move this state. */
  readonly revision: number;
}

export interface MoveListJson {
  readonly moves: readonly MoveJson[];
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface MovedKeysDeletedJson {
  readonly deleted: number;
  /** The revision that was read or written. */
  readonly revision: number;
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export interface NeedJson {
  /** The namespace. */
  readonly ns: string;
  /** The kind of resource, or `leases`, `namespace` or `everything`. */
  readonly on: string;
  /** The verb, or for those three `own`, `use` or `root`. */
  readonly may: string;
  /** One resource. Without `name`, `prefix`, `from` and `anyName`: all. */
  readonly name?: string;
  /** All names with this prefix. */
  readonly prefix?: string;
  /** The first name of a range. */
  readonly from?: string;
  /** The first name after that range, if there is one. */
  readonly until?: string;
  /** A rule for any name is enough. */
  readonly anyName?: boolean;
}

export interface NewJobJson {
  /** Any JSON. */
  readonly data?: unknown;
  /** Prevents duplicates: only one job of a queue, or one run of a workflow, has this key at a time. */
  readonly key?: string;
  /** Applies if another job has the `key`. With `keep`, no job is added. With `replace`, the new job takes the key, and the other job is cancelled if it is waiting. By default `"keep"`. */
  readonly onConflict?: "keep" | "replace";
  /** The name of a group, such as a customer. Groups with ready jobs take turns, so that no group holds up the others. */
  readonly group?: string;
  /** Jobs with a higher priority start first. The range is 0 to 9. By default `5`. */
  readonly priority?: number;
  /** The time in whole seconds before the job may start. By default `0`. */
  readonly delay?: number;
  /** The maximum number of attempts for a job. By default the setting of the job's queue. */
  readonly attempts?: number;
}

export interface PartJson {
  readonly index: number;
  readonly state?: "open" | "done" | "failed" | "cancelled";
  readonly job?: string;
  /** Any JSON. */
  readonly result?: unknown;
  readonly error?: string;
  /** Instead of the other fields: the earlier part with the same key. */
  readonly sameAs?: number;
}

export interface PartPageJson {
  readonly state: "pending" | "running" | "done" | "failed" | "cancelled";
  /** Why it waits. */
  readonly waiting?: WaitingJson;
  /** The step is done without having run. */
  readonly skipped?: true;
  readonly jobs?: {
    readonly open: number;
    readonly done: number;
    readonly failed: number;
  };
  /** The end of its wait, in ms since 1970. */
  readonly until?: number;
  readonly error?: string;
  /** Any JSON. */
  readonly result?: unknown;
  /** Instead of a result that is too large. */
  readonly omitted?: true;
  readonly parts: readonly PartJson[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface ProblemJson {
  /** `urn:synod:problem:` and the code. */
  readonly type: string;
  /** The same for all problems with this code. */
  readonly title: string;
  /** The HTTP status. */
  readonly status: number;
  /** Text for people, which can change. */
  readonly detail: string;
  /** What programs should look at. */
  readonly code: ProblemCodeJson;
  /** The same request can succeed later. */
  readonly retryable: boolean;
  /** Whether a write took effect. */
  readonly outcome?: "not-applied" | "applied" | "unknown";
  /** `forbidden`: the permission that the API token lacks. */
  readonly missing?: NeedJson;
  /** `body-too-large`: the limit of the API token, if that was exceeded. */
  readonly maxBytes?: number;
  /** `precondition-failed`: that of the key, if it exists. */
  readonly modRevision?: number | null;
  /** `revision-compacted`: where the history begins. */
  readonly compactedRevision?: number;
  /** `out-of-order`: the next sequence number. */
  readonly expected?: number;
  /** `lock-held`, `not-elected`: the holder's fencing token. */
  readonly token?: number;
  /** `lock-held`: the holder's name. */
  readonly owner?: string | null;
  /** `lock-lost` of a waiter with an idempotency key: true if its entry was removed, false if it may have expired. */
  readonly removed?: boolean;
  /** `not-elected`: the leader's value. */
  readonly value?: string;
  /** Present if `value` is base64 instead of text. */
  readonly encoding?: "base64";
  /** `job-key-reused`, `run-key-reused`: the job or run that has the key. `schedule-overlap`: the one that has not ended. */
  readonly id?: string;
  /** `run-conflict`: the state of the run. */
  readonly state?: string;
  /** The revision that was read or written. */
  readonly revision?: number;
  /** `result-forgotten`: whether the comparisons held. */
  readonly succeeded?: boolean;
  /** `prefix-moved`: the namespace that has the keys now. */
  readonly to?: string;
  /** `out-of-bounds`, `not-an-integer`, `counter-overflow`: the key of the counter that could not be changed. */
  readonly key?: string;
  /** Present if `key` is base64 instead of text. */
  readonly keyEncoding?: "base64";
  /** `out-of-bounds`, `counter-overflow`: the counter's unchanged value. */
  readonly current?: number;
  /** `clock-unsynchronised`: 3, as in NTP. */
  readonly leap?: number;
}

export type ProblemCodeJson =
  | "invalid-path"
  | "invalid-namespace"
  | "invalid-key"
  | "invalid-name"
  | "invalid-query"
  | "invalid-header"
  | "invalid-precondition"
  | "invalid-cursor"
  | "invalid-body"
  | "duplicate-key"
  | "unknown-region"
  | "revision-in-future"
  | "unauthorized"
  | "forbidden"
  | "not-found"
  | "key-not-found"
  | "backup-not-found"
  | "decision-not-found"
  | "lease-not-found"
  | "lock-not-found"
  | "instance-not-found"
  | "check-not-found"
  | "token-not-found"
  | "no-leader"
  | "method-not-allowed"
  | "out-of-order"
  | "check-not-settable"
  | "instance-elsewhere"
  | "backup-gone"
  | "namespace-not-empty"
  | "restore-conflict"
  | "lease-exists"
  | "token-exists"
  | "rotation-conflict"
  | "lock-held"
  | "not-elected"
  | "result-forgotten"
  | "out-of-bounds"
  | "not-an-integer"
  | "counter-overflow"
  | "revision-compacted"
  | "prefix-moved"
  | "move-conflict"
  | "regions-refused"
  | "regions-changed"
  | "job-not-found"
  | "workflow-not-found"
  | "schedule-not-found"
  | "run-not-found"
  | "step-not-found"
  | "schedule-overlap"
  | "run-conflict"
  | "run-key-reused"
  | "precondition-failed"
  | "lock-lost"
  | "job-key-reused"
  | "attempt-lost"
  | "body-too-large"
  | "too-large"
  | "result-too-large"
  | "too-many-keys"
  | "unsupported-media-type"
  | "unsupported-encoding"
  | "upgrade-required"
  | "idempotency-key-reused"
  | "rate-limited"
  | "internal"
  | "misconfigured"
  | "checker-unavailable"
  | "no-quorum"
  | "overloaded"
  | "too-many-watches"
  | "queue-full"
  | "prefix-frozen"
  | "too-stale"
  | "awaits-restore"
  | "catching-up"
  | "deadline-passed"
  | "founding-incomplete"
  | "founding-conflict"
  | "wrong-regions"
  | "unknown-semantics"
  | "clock-unsynchronised"
  | "time-key-not-set"
  | "clock-unreachable"
  | "issuer-unavailable"
  | "quota-exceeded"
  | "token-not-set";

export interface PushJson {
  /** The URL that receives each job in a POST request. */
  readonly url: string;
  /** Headers that Synod adds to each request. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The names of stored headers that keep their values in this update. If you change the URL, send the headers again. */
  readonly headerNames?: readonly string[];
  /** The secret that signs each request (Standard Webhooks): `whsec_` followed by a key in base64. With a list, a request has one signature for each secret. */
  readonly secret?: string | readonly string[] | null;
  /** The number of stored secrets, as a read of the queue shows it. Sending the number back keeps those secrets if the URL is unchanged. */
  readonly secrets?: number;
  /** The time in seconds that the URL has to respond, up to 600. By default `60`. */
  readonly timeout?: number;
}

export interface QueueJson {
  readonly queue: string;
  /** In seconds. */
  readonly lease: number;
  readonly timeout: number | null;
  readonly attempts: number;
  readonly backoff: {
    /** In seconds. */
    readonly delay: number;
    readonly factor: number;
    /** In seconds. */
    readonly max: number;
    readonly jitter: number;
  };
  readonly concurrency: number | null;
  readonly perGroup: number | null;
  /** Absent before version 0.4.0. */
  readonly ordered?: boolean;
  readonly rate: {
    readonly jobs: number;
    /** In seconds. */
    readonly per: number;
  } | null;
  readonly ratePerGroup: {
    readonly jobs: number;
    /** In seconds. */
    readonly per: number;
  } | null;
  /** In seconds. */
  readonly startWithin: number;
  readonly push?: {
    readonly url: string;
    readonly headerNames: readonly string[];
    /** In seconds. */
    readonly timeout: number;
    /** How many secrets sign each push. Absent: none. */
    readonly secrets?: number;
  };
  readonly paused: boolean;
  readonly jobs: {
    readonly waiting: number;
    readonly running: number;
    readonly done: number;
    readonly dead: number;
    readonly cancelled: number;
  };
  /** Why it waits. */
  readonly waiting?: WaitingJson;
  /** The data, large checkpoints and long errors of waiting, running and dead jobs. */
  readonly bytes: number;
  /** With `throughput=true`. */
  readonly throughput?: ThroughputJson;
  /** Where a Worker has a handler for the queue: the export `Jobs`, or a service binding. */
  readonly handler?: string;
  /** While the push URL refuses requests: when the next one may be sent, in ms since 1970, and the last refusal. */
  readonly pushBackoff?: {
    readonly until: number;
    readonly message: string;
  };
  /** Bulk changes that are not finished, in their order. */
  readonly pending: readonly {
    readonly action: "retry" | "delete";
    readonly state: "waiting" | "running" | "done" | "dead" | "cancelled" | "all";
  }[];
  /** Since when the oldest ready job has waited, in ms since 1970. */
  readonly oldestReadyAt: number | null;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface QueuePageJson {
  readonly queues: readonly ListedQueueJson[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface QueueSettingsJson {
  /** The time in seconds after which an attempt fails if its worker sends no renewal. By default `30`. */
  readonly lease?: number;
  /** The time in seconds after which a running attempt is told to stop, and fails. By default no limit. */
  readonly timeout?: number | null;
  /** The number of failed attempts after which a job is dead. By default `10`. */
  readonly attempts?: number;
  /** Sets the pauses between the attempts at a job. By default the values of its fields. */
  readonly backoff?: BackoffJson | null;
  /** The maximum number of jobs that run at the same time, over all workers. By default no limit, or `6` for pushed jobs. */
  readonly concurrency?: number | null;
  /** The maximum number of jobs of one group that run at the same time. By default no limit. */
  readonly perGroup?: number | null;
  /** If true and `perGroup` is 1, a job that waits for its next attempt holds up the later jobs of its group. By default `true`. */
  readonly ordered?: boolean;
  /** Limits how many attempts start in a period, for the whole queue. By default no limit. */
  readonly rate?: RateJson | null;
  /** Limits how many attempts start in a period, for each group. By default no limit. */
  readonly ratePerGroup?: RateJson | null;
  /** The time in seconds after which a ready job that has never started is dead. By default `1209600`. */
  readonly startWithin?: number;
  /** Makes Synod send the jobs to a URL. */
  readonly push?: PushJson | null;
  /** If true, no job starts. A request without this field does not pause or resume the queue. By default `false`. */
  readonly paused?: boolean;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly queue?: unknown;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly jobs?: unknown;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly bytes?: unknown;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly pending?: unknown;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly waiting?: unknown;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly oldestReadyAt?: unknown;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly pushBackoff?: unknown;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly handler?: unknown;
  /** Ignored, so that the response of `GET` can be sent back. */
  readonly revision?: unknown;
}

export interface RateJson {
  /** The maximum number of attempts that start in any period. */
  readonly jobs: number;
  /** The length of the period, in seconds. */
  readonly per: number;
}

export interface RegionChangeJson {
  /** `loading`: replicas fetch the data, and nothing is decided. `inheriting`: the new set is chosen. */
  readonly state: "loading" | "inheriting" | "done";
  /** Of the current set. */
  readonly epoch: number;
  /** Of the current set. */
  readonly regions: readonly string[];
  /** The regions that are behind. */
  readonly waitingFor: readonly string[];
  /** The highest revision of the replicas that answered. */
  readonly revision: number;
}

export interface RegionSetJson {
  /** The number of changes. Null if nothing was ever written in the namespace. */
  readonly epoch: number | null;
  /** Each has an acceptor and a replica. */
  readonly regions: readonly string[];
  /** The regions whose acceptor has lost its data. */
  readonly lost: readonly string[];
  /** The regions whose acceptor does not answer. */
  readonly silent: readonly string[];
  /** Null unless acceptors of the last change have not inherited all votes. */
  readonly change: {
    readonly from: readonly string[];
    readonly waitingFor: readonly string[];
  } | null;
}

export interface RegionsJson {
  /** The number of changes. Null if nothing was ever written in the namespace. */
  readonly epoch: number | null;
  /** Each has an acceptor and a replica. */
  readonly regions: readonly string[];
  /** The regions whose acceptor has lost its data. */
  readonly lost: readonly string[];
  /** The regions whose acceptor does not answer. */
  readonly silent: readonly string[];
  /** Null unless acceptors of the last change have not inherited all votes. */
  readonly change: {
    readonly from: readonly string[];
    readonly waitingFor: readonly string[];
  } | null;
  /** The lists of `SYNOD_REGIONS`, the newest first. */
  readonly configured: readonly (readonly string[])[];
  /** The highest revision of the replicas that answered. */
  readonly revision: number;
}

export interface RegisteredJson {
  readonly service: string;
  readonly instance: string;
  /** An IP address or a host name. An instance from Consul's API can have other text. */
  readonly address: string;
  readonly port: number;
  readonly protocol: "tcp" | "udp";
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  readonly weights: {
    readonly passing: number;
    readonly warning: number;
  };
  /** In seconds. */
  readonly ttl?: number;
  readonly region: string;
  readonly checks: readonly {
    readonly id: string;
    readonly kind: "ttl" | "http" | "tcp" | "grpc" | "command" | "alias" | "plain";
    readonly name?: string;
    readonly notes?: string;
    /** In seconds. */
    readonly deregisterAfter?: number;
    /** Seconds for which a reported status counts. */
    readonly ttl?: number;
    readonly url?: string;
    readonly method?: string;
    readonly headers?: Readonly<Record<string, string>>;
    readonly body?: string;
    readonly followsRedirects?: boolean;
    readonly skipVerify?: boolean;
    readonly host?: string;
    readonly port?: number;
    readonly service?: string;
    readonly tls?: boolean;
    readonly args?: readonly string[];
    /** In seconds. */
    readonly interval?: number;
    /** In seconds. */
    readonly timeout?: number;
    readonly successBeforePassing?: number;
    readonly failuresBeforeCritical?: number;
    readonly node?: string;
    readonly instance?: string;
  }[];
  /** The revision that was read or written. */
  readonly revision: number;
  /** Nothing has changed. */
  readonly renewed: boolean;
}

export interface RegistrationJson {
  /** The IP address or host name of the instance. */
  readonly address: string;
  /** The port of the instance, up to 65535. Use 0 for an instance without a port. */
  readonly port: number;
  /** The protocol of the port. By default `"tcp"`. */
  readonly protocol?: "tcp" | "udp";
  /** Lookups can filter by these tags. An instance has up to 64 different tags of 1 to 1,024 characters. */
  readonly tags?: readonly string[];
  /** Lookups can filter by this metadata. An instance has up to 64 values of up to 512 characters, with names of up to 128 characters. */
  readonly meta?: Readonly<Record<string, string>>;
  /** The instance's weight in weighted lookups, from 0 to 65535, for each of the statuses `passing` and `warning`. By default `{"passing":1,"warning":1}`. */
  readonly weights?: {
    readonly passing: number;
    readonly warning: number;
  };
  /** The seconds until the instance expires without a renewal, from 1 to 86,400. Fractions are allowed. Required if the instance has no `checks`. */
  readonly ttl?: number;
  /** The region of the instance. By default the region of its earlier registration, or else the nearest region. */
  readonly region?: string;
  /** Up to 16 health checks. */
  readonly checks?: readonly CheckDefinitionJson[];
}

export interface ReplicaStatusJson {
  readonly region: string;
  readonly reachable: boolean;
  readonly dataCentre?: string;
  readonly version?: string;
  /** The last applied slot. */
  readonly applied?: number;
  readonly revision?: number;
  readonly leading?: boolean;
  /** Slots behind the most advanced replica. */
  readonly lag?: number;
  /** The size of its database, with history. */
  readonly storedBytes?: number;
  /** Why it has stopped. */
  readonly halted?: string;
  /** With `digest=true`. */
  readonly digest?: string;
  /** Why it serves no reads until it has loaded a snapshot. */
  readonly reloading?: "differs" | "stale" | "rolled-back" | "requested";
  readonly lastReload?: {
    readonly reason: "differs" | "stale" | "rolled-back" | "requested";
    readonly slot: number;
    /** In ms since 1970. */
    readonly at: number;
    readonly keptRows?: boolean;
  };
  /** The last restore, and the first revision after it. */
  readonly restored?: {
    readonly id: string;
    /** In ms since 1970. */
    readonly time: number;
    readonly revision: number;
  };
  /** The id of a restore that has not finished. */
  readonly restoring?: string;
  /** The namespace has new acceptors, and waits for a restore. */
  readonly closed?: true;
  /** The last alarm since the replica started. */
  readonly lastAlarm?: {
    readonly lateMs: number;
    readonly agoMs: number;
  };
  /** These replicas differ, and no majority agrees. */
  readonly disputed?: {
    readonly slot: number;
    readonly regions: readonly string[];
  };
}

export interface ReportResultsJson {
  readonly results: readonly ReportedJson[];
  /** With `claim`: the claimed jobs. */
  readonly jobs?: readonly ClaimedJobJson[];
  /** In seconds. */
  readonly lease?: number;
}

export interface ReportedJson {
  readonly id: string;
  /** 412: the attempt is not valid any more. */
  readonly status: 200 | 412;
  /** With 412, and with `cancel` after a timeout or a deletion. */
  readonly code?: "attempt-lost";
  /** With 412: what is wrong with this report. Its attempt has failed. */
  readonly error?: string;
  /** The job was cancelled or deleted, or has timed out. Stop, and then report the end. */
  readonly cancel?: true;
  /** With `Synod-Attempt-Limit`, after a failure: how many attempts the job may have. */
  readonly attemptLimit?: number;
  /** The follow-up jobs. Absent if the report is a repetition. */
  readonly jobs?: readonly AddResultJson[];
}

export interface RunJson {
  readonly id: string;
  readonly workflow: string;
  readonly version: number;
  readonly state: RunStateJson;
  /** Why it waits. */
  readonly waiting?: WaitingJson;
  readonly error?: string;
  readonly key?: string;
  readonly group?: string;
  readonly priority: number;
  /** In ms since 1970. */
  readonly createdAt: number;
  /** In ms since 1970. */
  readonly deadlineAt?: number;
  /** In ms since 1970. */
  readonly endedAt?: number;
  /** Any JSON. */
  readonly input: unknown;
  readonly steps: Readonly<Record<string, RunStepJson>>;
  /** With `definition=true`. */
  readonly definition?: Readonly<Record<string, StepJson>>;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface RunChangedJson {
  readonly id: string;
  readonly state: RunStateJson;
}

export interface RunPageJson {
  readonly runs: readonly {
    readonly id: string;
    readonly workflow: string;
    readonly version: number;
    readonly state: RunStateJson;
    /** Why it waits. */
    readonly waiting?: WaitingJson;
    readonly error?: string;
    readonly key?: string;
    readonly group?: string;
    readonly priority: number;
    /** In ms since 1970. */
    readonly createdAt: number;
    /** In ms since 1970. */
    readonly deadlineAt?: number;
    /** In ms since 1970. */
    readonly endedAt?: number;
  }[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
  /** The revision that was read or written. */
  readonly revision: number;
}

export type RunStateJson = "running" | "done" | "failed" | "cancelled";

export interface RunStepJson {
  readonly state: "pending" | "running" | "done" | "failed" | "cancelled";
  /** Why it waits. */
  readonly waiting?: WaitingJson;
  /** The step is done without having run. */
  readonly skipped?: true;
  readonly jobs?: {
    readonly open: number;
    readonly done: number;
    readonly failed: number;
  };
  /** The end of its wait, in ms since 1970. */
  readonly until?: number;
  readonly error?: string;
  /** Any JSON. */
  readonly result?: unknown;
  /** Instead of a result that is too large. */
  readonly omitted?: true;
}

export interface ScheduleJson {
  readonly schedule: string;
  /** With `every`: such as `@every 90s`. */
  readonly cron: string;
  /** In seconds. */
  readonly every?: number;
  readonly zone: string;
  readonly missed: "latest" | "skip" | "all";
  readonly overlap: "allow" | "skip" | "replace";
  /** In seconds. */
  readonly jitter: number;
  /** The part of `jitter` by which each start is later. */
  readonly offset?: number;
  readonly paused: boolean;
  readonly job?: {
    readonly queue: string;
    /** Any JSON. */
    readonly data: unknown;
    readonly group?: string;
    readonly priority: number;
    readonly attempts?: number;
  };
  readonly run?: {
    readonly workflow: string;
    /** Any JSON. */
    readonly input: unknown;
    readonly group?: string;
    readonly priority: number;
  };
  readonly started: number;
  readonly skipped: number;
  /** The last job or run. */
  readonly last?: {
    readonly at: string;
    readonly id: string;
  };
  readonly lastSkipped?: {
    readonly at: string;
    readonly reason: "missed" | "overlap" | "queue-full" | "workflow-not-found" | "key-reused" | "forbidden";
  };
  /** The next planned times, in UTC and in the schedule's zone. */
  readonly next: readonly {
    readonly at: string;
    readonly local: string;
    readonly note?: string;
  }[];
  readonly warning?: string;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface SchedulePageJson {
  readonly schedules: readonly {
    readonly schedule: string;
    /** With `every`: such as `@every 90s`. */
    readonly cron: string;
    /** In seconds. */
    readonly every?: number;
    readonly zone: string;
    readonly missed: "latest" | "skip" | "all";
    readonly overlap: "allow" | "skip" | "replace";
    /** In seconds. */
    readonly jitter: number;
    /** The part of `jitter` by which each start is later. */
    readonly offset?: number;
    readonly paused: boolean;
    readonly job?: {
      readonly queue: string;
      /** Any JSON. */
      readonly data: unknown;
      readonly group?: string;
      readonly priority: number;
      readonly attempts?: number;
    };
    readonly run?: {
      readonly workflow: string;
      /** Any JSON. */
      readonly input: unknown;
      readonly group?: string;
      readonly priority: number;
    };
    readonly started: number;
    readonly skipped: number;
    /** The last job or run. */
    readonly last?: {
      readonly at: string;
      readonly id: string;
    };
    readonly lastSkipped?: {
      readonly at: string;
      readonly reason: "missed" | "overlap" | "queue-full" | "workflow-not-found" | "key-reused" | "forbidden";
    };
  }[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface SchedulePausedJson {
  readonly schedule: string;
  readonly paused: boolean;
}

export interface ScheduleSettingsJson {
  /** A cron pattern with five fields, or a name such as `@daily`. */
  readonly cron?: string;
  /** The time between two starts, in seconds. Use this field instead of `cron`. */
  readonly every?: number;
  /** The time zone of the cron pattern, such as `Europe/Berlin` or `UTC`. */
  readonly zone?: string;
  /** What the schedule does about the planned times that it missed during an outage. `latest` starts the newest, `all` starts each in order, and `skip` starts none that is over 60 seconds late. By default `"latest"`. */
  readonly missed?: "latest" | "skip" | "all";
  /** Applies if the previous job or run has not finished. `allow` starts another, `skip` starts nothing, and `replace` cancels the previous job or run. By default `"allow"`. */
  readonly overlap?: "allow" | "skip" | "replace";
  /** Delays every start by the same offset, which is below this number of seconds and depends on the schedule's name. By default `0`. */
  readonly jitter?: number;
  /** The job that the schedule adds at each planned time. */
  readonly job?: {
    /** The queue of the job. */
    readonly queue: string;
    /** The data of the job, as any JSON value. */
    readonly data?: unknown;
    /** The name of a group, such as a customer. Groups with ready jobs take turns, so that no group holds up the others. */
    readonly group?: string;
    /** Jobs with a higher priority start first. The range is 0 to 9. By default `5`. */
    readonly priority?: number;
    /** The maximum number of attempts for a job. By default the setting of the job's queue. */
    readonly attempts?: number;
  };
  /** The run that the schedule starts at each planned time. Use this field instead of `job`. */
  readonly run?: {
    /** The workflow of the run. */
    readonly workflow: string;
    /** The input of the run, as any JSON value. */
    readonly input?: unknown;
    /** The name of a group, such as a customer. Groups with ready jobs take turns, so that no group holds up the others. */
    readonly group?: string;
    /** Jobs with a higher priority start first. The range is 0 to 9. By default `5`. */
    readonly priority?: number;
  };
}

export interface ScheduleStartedJson {
  readonly schedule: string;
  readonly kind: "job" | "run";
  /** Of the job or run. */
  readonly id: string;
}

export interface ServicePageJson {
  readonly services: readonly {
    readonly name: string;
    readonly instances: number;
    readonly tags: readonly string[];
    /** With `counts=true`. Missing if the service is too large for a lookup. */
    readonly health?: {
      readonly passing: number;
      readonly warning: number;
      readonly critical: number;
    };
  }[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
  /** The revision that last changed what this response depends on. */
  readonly index: number;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface StatusJson {
  /** Of this gateway. */
  readonly version: string;
  readonly cluster: string;
  readonly namespace: string;
  /** Null is normal for an idle namespace. */
  readonly leader: string | null;
  /** The current regions. Absent before 0.3.0. */
  readonly set?: RegionSetJson;
  readonly acceptors: readonly AcceptorStatusJson[];
  readonly replicas: readonly ReplicaStatusJson[];
  readonly clocks: readonly ClockStatusJson[];
  /** Null without a majority of clocks. */
  readonly gateway: {
    readonly clockLeadMs: number;
  } | null;
  /** Null if no replica has reported its size. */
  readonly storage: StorageJson | null;
  /** With `checkers=true`. */
  readonly checkers?: readonly CheckerStatusJson[];
  /** Null without a backup, or if its record cannot be read. */
  readonly backup: BackupStatusJson | null;
  readonly warnings: readonly string[];
  /** Of one gateway isolate since its start. */
  readonly counters: Readonly<Record<string, number>>;
}

export interface StepJson {
  /** The names of the steps that must be done before this step starts. */
  readonly after?: readonly string[];
  /** The step runs as a job in this queue. */
  readonly queue?: string;
  /** The maximum number of attempts for a job. By default the setting of the job's queue. */
  readonly attempts?: number;
  /** The step runs one job for each element of the list at this path, such as `input.files`. A number N at the path stands for the list 0 to N - 1. */
  readonly each?: string;
  /** With `each`, one job receives up to this many elements. */
  readonly chunk?: number;
  /** With `each`, this many jobs may fail without failing the step. By default `0`. */
  readonly tolerate?: number;
  /** With `each`, at most this many of the step's jobs wait or run at the same time. By default `1000`. */
  readonly concurrency?: number;
  /** With `each`, elements that have the same value in the field of this name share one job. */
  readonly key?: string;
  /** The step waits for the event of this name. */
  readonly event?: string;
  /** With `event`, the step fails if the event has not arrived after this many seconds. */
  readonly within?: number;
  /** The step waits for this many seconds. */
  readonly sleep?: number;
  /** The step waits until the time at a path, such as `input.publishAt`. */
  readonly until?: string;
  /** The step is skipped if the value at this path is missing, null or false. */
  readonly if?: string;
  /** The step is skipped if the value at this path exists, and is neither null nor false. */
  readonly unless?: string;
  /** With this field, `if` and `unless` test whether the value at their path equals this JSON value. */
  readonly equals?: unknown;
  /** If true, the step runs only when the run fails, for example to clean up. By default `false`. */
  readonly onFailure?: boolean;
}

export interface StorageJson {
  /** The size of the largest replica. */
  readonly usedBytes: number;
  readonly quotaBytes: number;
  /** `near`: 80 % of the quota. `exceeded`: writes that add data are refused. */
  readonly state: "ok" | "near" | "exceeded";
}

export interface StoredBackupsJson {
  /** False if the deployment has none. */
  readonly bucket: boolean;
  readonly backups: readonly string[];
  /** Only in `_system`: all that have backups. */
  readonly namespaces?: readonly string[];
}

export interface ThroughputJson {
  /** These only grow, until the queue is deleted, or is empty and unused for 7 days. */
  readonly total: {
    readonly added: number;
    readonly done: number;
    readonly dead: number;
    /** Failed attempts. */
    readonly failed: number;
  };
  /** The length of each period of `recent`, in seconds. */
  readonly period: number;
  /** The last hour, oldest first. `at` is the start. */
  readonly recent: readonly {
    /** In ms since 1970. */
    readonly at: number;
    readonly added: number;
    readonly done: number;
    readonly dead: number;
    /** Failed attempts. */
    readonly failed: number;
  }[];
}

export interface TimeJson {
  /** The client's own stamp. */
  readonly t1?: string;
  /** When the request arrived, in ms since 1970. */
  readonly t2: number;
  /** When the response was made. */
  readonly t3: number;
  /** With `region`: the gateway's stamps around its call of that clock. */
  readonly hop?: {
    readonly t1: number;
    readonly t4: number;
    readonly region: string | null;
    readonly dataCentre: string;
  };
  /** The resolution of the stamps. */
  readonly tick_ms: number;
  readonly precision: number;
  /** 3 if the clock is not synchronised, else 0. */
  readonly leap: number;
  readonly leap_policy: string;
  readonly stratum: number;
  readonly root_delay_ms: number;
  readonly root_dispersion_ms: number;
  /** The greatest possible error of a stamp. */
  readonly radius_ms: number;
  /** The part of the error that is not measured. */
  readonly assumed_error_ms: number;
  /** The shortest polling interval. */
  readonly min_interval_s: number;
  readonly refid: string;
  readonly region: string | null;
  readonly dataCentre: string;
  /** With `nonce`. */
  readonly receipt?: {
    readonly kid: string;
    readonly nonce: string;
    readonly previous: string | null;
    readonly region: string | null;
    readonly dataCentre: string;
    readonly t2: number;
    readonly t3: number;
    readonly signature: string;
    readonly radius_ms: number;
  };
  /** The key of the receipt is temporary. */
  readonly ephemeral?: boolean;
}

export interface TokenJson {
  readonly id: string;
  readonly name: string;
  readonly rules: readonly TokenRuleJson[];
  readonly expires: number | null;
  /** The IP addresses and CIDR ranges from which the token works. An empty list allows all addresses. */
  readonly addresses: readonly string[];
  /** The requests per second that the token may make, counted separately in each instance of the Worker. */
  readonly rate: number | null;
  /** The largest request body that the token may send, in bytes. */
  readonly maxBytes: number | null;
  /** It is part of the ids of the token's leases. */
  readonly number: number;
  readonly trust: {
    /** The `iss` of the JWTs. */
    readonly issuer: string;
    /** A value that their `aud` must have. */
    readonly audience: string;
    /** The address of the issuer's keys, if discovery does not find it. */
    readonly jwksUrl?: string;
    /** Accepts everyone who can get such a JWT. Without it, a claim must fix the owner at an issuer that strangers share. */
    readonly anyOwner?: boolean;
    /** For each claim the accepted values. A value that ends in `*` is a prefix. */
    readonly claims: Readonly<Record<string, readonly string[]>>;
  } | null;
  /** The oldest comes first. */
  readonly secrets: readonly {
    /** In ms since 1970. */
    readonly created: number;
    /** Set by a rotation, in ms since 1970. */
    readonly ends: number | null;
    /** In ms since 1970. Updated at most once an hour. */
    readonly lastUsed: number | null;
    /** The ids of the tokens that it was obtained through, without root. */
    readonly issuedBy: readonly string[];
  }[];
  /** In ms since 1970. */
  readonly created: number;
  /** The id of a token, or `root`. */
  readonly createdBy: string;
  /** The entity tag for `If-Match`. */
  readonly modRevision: number;
}

export interface TokenRuleJson {
  /** A namespace, or the beginning of one followed by `*`. */
  readonly ns: string;
  /** The kind of resource. */
  readonly on:
    | "keys"
    | "locks"
    | "decisions"
    | "services"
    | "events"
    | "jobs"
    | "limits"
    | "store"
    | "tokens"
    | "operator";
  /** One resource. Without `name` and `prefix`: all. */
  readonly name?: string;
  /** All resources whose names begin with this text. */
  readonly prefix?: string;
  /** Verbs of that kind. */
  readonly may: readonly (
    | "read"
    | "write"
    | "check"
    | "add"
    | "work"
    | "manage"
    | "push"
    | "reset"
    | "backup"
    | "restore"
    | "regions"
    | "quota"
  )[];
}

export interface TxnResponseJson {
  /** True: all comparisons held, and `then` was applied. False: `else`. */
  readonly succeeded: boolean;
  readonly results: readonly TxnResultJson[];
  /** The revision that was read or written. */
  readonly revision: number;
}

export type TxnResultJson =
  | {
      readonly put: {
        readonly previous?: EntryJson | null;
      };
    }
  | {
      readonly delete: {
        readonly deleted: number;
        readonly previous?: readonly EntryJson[];
      };
    }
  | {
      readonly get: {
        /** Missing with `countOnly`. */
        readonly keys?: readonly EntryJson[];
        /** Not limited by `limit`. */
        readonly count: number;
        readonly more?: boolean;
      };
    }
  | {
      readonly txn: {
        /** True: all comparisons held, and `then` was applied. False: `else`. */
        readonly succeeded: boolean;
        readonly results: readonly TxnResultJson[];
      };
    }
  | {
      readonly add: {
        /** The counter's new value. */
        readonly value: number;
      };
    };

export interface WaitingJson {
  /** The kind of cause. Later versions may add kinds. */
  readonly reason:
    | "paused"
    | "no-worker"
    | "push-refused"
    | "backoff"
    | "stopping"
    | "concurrency"
    | "rate"
    | "group"
    | "workers-busy"
    | "delivery"
    | "ready"
    | "delay"
    | "event"
    | "timer"
    | "running"
    | "job";
  /** The cause in words, for people. */
  readonly message: string;
  /** The wait will not end until a person acts. */
  readonly stalled?: true;
  /** No worker has asked for a job since then, in ms since 1970. */
  readonly since?: number;
  /** When this wait ends, in ms since 1970. */
  readonly until?: number;
  /** The queue in which the job waits. */
  readonly queue?: string;
  /** The id of the job that is waited for. */
  readonly job?: string;
  /** The step of the run that waits. */
  readonly step?: string;
  /** The event that the step waits for. */
  readonly event?: string;
  /** The group that is at a limit. */
  readonly group?: string;
  /** The first line of the last error, up to 200 characters. */
  readonly error?: string;
}

export interface WatchChangesJson {
  readonly revision: number;
  /** The position at which a watch continues. */
  readonly next: string;
  readonly events: readonly ChangeJson[];
  /** With `times=true`: when the revision was made, in ms since 1970. */
  readonly at?: number;
  /** The revision has further changes. */
  readonly more: boolean;
}

export interface WatchCompactedJson {
  readonly detail: string;
  readonly compactedRevision: number;
}

export interface WatchPositionJson {
  readonly revision: number;
  /** The position at which a watch continues. */
  readonly next: string;
}

export interface WorkflowJson {
  readonly workflow: string;
  readonly version: number;
  readonly steps: Readonly<Record<string, StepJson>>;
  /** Seconds until a run that has not ended fails. */
  readonly deadline?: number;
  readonly runs: {
    readonly running: number;
    readonly done: number;
    readonly failed: number;
    readonly cancelled: number;
  };
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface WorkflowPageJson {
  readonly workflows: readonly WorkflowVersionJson[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
  /** The revision that was read or written. */
  readonly revision: number;
}

export interface WorkflowVersionJson {
  readonly workflow: string;
  readonly version: number;
}
