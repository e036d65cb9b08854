/** Derives the names of queues and the types of their data from the type of the handlers, for `enqueue`. */

/** The type of whatever has no annotation. With `unknown`, a handler without annotations would not compile. */
// oxlint-disable-next-line typescript/no-explicit-any -- see above
export type Unchecked = any;

/** The results of `serve` and `jobs` have this member, so that you can pass their types to `new Synod<...>`. */
export interface HasHandlers<Handlers> {
  /** The handlers by the names of their queues. */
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

/** The name of a queue. With `new Synod<typeof handlers>`, only the names of the handlers are allowed. */
export type QueueName<Jobs> = unknown extends Jobs ? string : keyof HandlersOf<Jobs> & string;

/** The data of a job. With `new Synod<typeof handlers>`, this is the type that the queue's handler expects. */
export type JobData<Jobs, Queue> = unknown extends Jobs
  ? unknown
  : DataOf<HandlersOf<Jobs>[Queue & keyof HandlersOf<Jobs>]>;
