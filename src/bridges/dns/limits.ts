/** Limits of `synod dns` with their reasons. Sizes are in bytes, and times in milliseconds. */
export const bridgeLimits = {
  /**
   * Concurrent requests to the deployment. Each may need its own connection. Equal questions share a request. Further
   * questions get a stale answer, or SERVFAIL.
   */
  questions: 256,
  /** Cached answers, and their total size. */
  answers: 4096,
  answerBytes: 16 * 1024 * 1024,
  /** The timeout of one query. It is below the 5 seconds after which dig and the C library repeat a query. */
  answerMs: 4_000,
  /** The timeout for one deployment while a fallback remains, and for how long a failed deployment is tried last. */
  attemptMs: 1_500,
  unreachableMs: 5_000,
  /**
   * How long a query waits before it gets a stale answer. Common resolvers give up after 2 seconds (RFC 8767, section 5).
   * It is above `attemptMs`, so that a second deployment can still answer.
   */
  lateMs: 1_800,
  /** The time between two probes during an outage. A probe that is still unanswered is not repeated. */
  probeMs: 1_000,
  /** The most deployments in `--from`. */
  upstreams: 8,
  /** Concurrent TCP connections, and unanswered queries on each of them. */
  connections: 128,
  pipelined: 64,
  /** A connection without a complete query for this long is closed (RFC 7766, section 6.2.3). */
  idleMs: 10_000,
  /** A connection is closed if its client leaves more than this many bytes of answers unread. */
  unreadBytes: 1024 * 1024,
} as const;
