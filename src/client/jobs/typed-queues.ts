/** Derives the names of queues and the types of their data from the type of the handlers, for `enqueue`. */

/** The type of whatever has no annotation. With `unknown`, a handler without annotations would not compile. */
// oxlint-disable-next-line typescript/no-explicit-any -- see above
export type Unchecked = any;

/**
 * The part of the result of `serve` or `jobs` that tells the compiler about your handlers. With `const Jobs =
 * jobs(...)`, a client from `new Synod<typeof Jobs>(...)` accepts only the queue names and data types of these
 * handlers.
 */
export interface HasHandlers<Handlers> {
  /** The handlers that you have passed to `serve` or `jobs`, by the name of the queue. */
  readonly handlers: Handlers;
}

/** The handlers in `Jobs`. A function or class is a result of `serve` or `jobs`: a queue may be named `handlers`. */
type HandlersOf<Jobs> = Jobs extends HasHandlers<infer Handlers> & (CallableFunction | NewableFunction)
  ? Handlers
  : Jobs;

type DataOf<Entry> = (Entry extends { readonly handler: infer Handler } ? Handler : Entry) extends (
  job: infer Job,
  ...rest: never
) => Unchecked
  ? Job extends { readonly data: infer Data }
    ? Data
    : unknown
  : unknown;

/**
 * The name of a queue, which is normally any string. If you create the client with `new Synod<typeof handlers>(...)`,
 * the compiler accepts only the queues that have a handler.
 */
export type QueueName<Jobs> = unknown extends Jobs ? string : keyof HandlersOf<Jobs> & string;

/**
 * The type of a job's data. By default, the compiler accepts data of any type. If you create the client with `new
 * Synod<typeof handlers>(...)`, the compiler accepts only the type that the queue's handler expects.
 */
export type JobData<Jobs, Queue> = unknown extends Jobs
  ? unknown
  : DataOf<HandlersOf<Jobs>[Queue & keyof HandlersOf<Jobs>]>;

/**
 * The type of the data that a worker receives. If you create the client with `new Synod<typeof handlers>(...)`, it is
 * the type that the queue's handler expects. For any other queue it is `unknown`.
 */
export type WorkData<Jobs, Queue> = unknown extends Jobs
  ? unknown
  : Queue extends QueueName<Jobs>
    ? JobData<Jobs, Queue>
    : unknown;
