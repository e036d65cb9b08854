/** Calls a user's listener. If it throws, the error is rethrown in a microtask, so the library is not interrupted. */
export function notify<Value>(listener: ((value: Value) => void) | undefined, value: Value): void {
  try {
    listener?.(value);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
