/** Limits of the DNS, Consul and etcd APIs. */
import { KiB, MiB } from "./sizes.ts";

export const compatLimits = {
  // --- the DNS API ---
  /** A DNS query, in bytes: one question and the options of EDNS. */
  dnsQuestionBytes: 4096,
  /** The instances in one DNS answer: more than any resolver tries, and far below the 64 KiB of a message. */
  dnsInstances: 128,
  /** The ttl of an `addr` name, in seconds. It never changes, and a resolver asks for that of each instance. */
  dnsAddressSeconds: 86_400,

  // --- the Consul API ---
  /** The length of a filter expression, in characters. */
  filterCharacters: 4096,
  /** The nesting of a filter expression. */
  filterDepth: 32,
  /** The regular expressions in one filter, and the characters and compiled steps of each. */
  filterPatterns: 8,
  filterPatternCharacters: 256,
  filterPatternSteps: 2000,
  /** The services that one request may search. Each needs its own request to a replica. */
  consulSweptServices: 500,
  /**
   * The TTL of a session, in seconds. The session ends after twice its TTL, because Consul treats it as a lower bound.
   */
  consulSessionSecondsMin: 10,
  consulSessionSecondsMax: 86_400,
  /** The longest lock-delay after the end of a session, in seconds: Consul's maximum. */
  consulLockDelaySeconds: 60,
  /**
   * The longest lock-delay, in ms, that the gateway ends with a timer of its own after it has destroyed a session. A
   * longer delay ends when its lease expires, which can be 3 s late.
   */
  consulShortDelayMs: 5_000,
  /** The operations in one `/v1/txn`: Consul's limit. */
  consulOperations: 128,
  /** How often a write is tried if the keys that it has read keep changing. */
  consulAttempts: 16,
  /** How often a registration starts again because others have moved its instance to another service. */
  consulMoveAttempts: 4,
  /** The bytes of an entry in an answer besides its key and value: numbers, names of fields, and objects in memory. */
  answeredEntryBytes: 128,
  /** The entries that are encoded at once. Other requests are handled in between. */
  entriesEncodedAtOnce: 1000,
  /** The keys and values of one answer, in bytes. It is built in memory. */
  consulAnswerBytes: 16 * MiB,
  /** The payload of a user event, in bytes: Serf's limit for a whole event. */
  consulEventBytes: 9 * KiB,
  /** The user events in one answer, and how long each is stored, in ms. */
  consulEvents: 256,
  consulEventMs: 3_600_000,

  // --- the etcd API ---
  /** A JSON message, in bytes: the largest command in base64, with a margin. etcd accepts 2 MiB before base64. */
  etcdBodyBytes: 3 * MiB,
  /** The calls in one `kv/batch`, and the keys and values that one of them may read. More would delay the others. */
  etcdBatchCalls: 256,
  etcdBatchResultBytes: 64 * 1024,
  /**
   * The keys and values of a write, in bytes. etcd allows 1.5 MiB with the encoding. This limit is 4 KiB higher, so
   * that keys fit beside a value of the largest size.
   */
  etcdWriteBytes: 1540 * KiB,
  /** Above this many bytes, etcd's gRPC server refuses a request with an error of its own. */
  etcdMessageBytes: 2 * MiB,
  /** The keys and values of one answer, in bytes. It is built in memory. etcd has no such limit. */
  etcdAnswerBytes: 16 * MiB,
  /** The largest `max_bytes` of a range. Below `etcdAnswerBytes`, because the last page read may go beyond it. */
  etcdPageBytes: 8 * MiB,
  /**
   * How often a space character is sent to a client that waits for a lock or an election, in ms. Only writing detects
   * that the client has disconnected.
   */
  etcdBlankMs: 3_000,
  /** A stream writes after this much silence and one more wait for events, in ms. Only writing detects a disconnect. */
  etcdSilenceMs: 50_000,
  /** The watches of one stream. Each watch keeps a request to a replica open. */
  etcdWatches: 1000,
  /** The ranges of one watch with `synod_ranges`. With the longest keys, they still fit into a message to a replica. */
  etcdWatchRanges: 128,
  /** The total bytes of a stream's requests that wait for earlier ones, and the overhead counted for each request. */
  etcdWaitingBytes: 1 * MiB,
  etcdRequestBytes: 1024,
  /** The events that one stream buffers for a slow client, in bytes. */
  etcdPendingBytes: 4 * MiB,
} as const;
