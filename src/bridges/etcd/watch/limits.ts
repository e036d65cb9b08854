/** Limits and timeouts of the bridge's Watch service. A feed is one watch at Synod that serves many client watches. */
import { KiB, MiB } from "../../../support/limits/sizes.ts";

export const watchLimits = {
  /** The most watches on one stream. They are limited because each page of events is compared with each watch. */
  watches: 10_000,
  /** The key ranges of one feed. Synod takes 128 in one request, and compares each changed key with all of them. */
  feedRanges: 128,
  /** How long a feed keeps the range of a watch that has ended, in ms. Ranges that end together cost one request. */
  narrowMs: 250,
  /** The requests of one stream whose responses are not sent yet. Further requests are not read meanwhile. */
  unanswered: 1_000,
  /** The size of a message above which no further revision is added, in bytes. gRPC clients accept 4 MiB by default. */
  messageBytes: 1 * MiB,
  /** A larger message is split for a watch with `fragment`. In bytes, and equal to etcd's limit for a request. */
  fragmentBytes: 1536 * KiB,
  /** The events of one revision, in bytes. The bridge holds them in memory until it has all of them. */
  revisionBytes: 128 * MiB,
  /** The recent events of one feed, and of all feeds together, in bytes. Slower clients read Synod's history. */
  feedBytes: 8 * MiB,
  allFeedsBytes: 32 * MiB,
  /** What an event takes in memory besides its encoding, in bytes. */
  eventOverheadBytes: 512,
  /** The pages of history that one stream may request or hold at once, and that one API token may request at once. */
  streamPages: 4,
  tokenPages: 8,
  /** How often a watch with `progress_notify` and without events gets its revision, in ms. */
  notifyMs: 10_000,
  /** A stream without a running watch fails if creating a watch takes this long, in ms. Unary calls wait as long. */
  createMs: 10_000,
  /** The longest wait for the store's revision or a check of a permission, in ms. Synod gives up after 5 s. */
  revisionMs: 10_000,
  /** How long Synod may send nothing while events are read, in ms. Synod reports progress at least every 25 s. */
  silenceMs: 30_000,
  /** The pause after a failed request, in ms. A feed doubles it up to the maximum. */
  retryMs: 250,
  longestRetryMs: 2_000,
} as const;
