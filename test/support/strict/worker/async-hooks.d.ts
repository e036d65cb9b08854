/** The part of `node:async_hooks` that the wrapper uses. Node's own types conflict with those of the runtime. */
declare module "node:async_hooks" {
  export class AsyncLocalStorage<Store> {
    getStore(): Store | undefined;
    run<Result>(store: Store, work: () => Result): Result;
  }
}
