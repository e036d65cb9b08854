/** Calls a listener of the user. Its error is thrown in a task of its own, so that it interrupts nothing of the library. */
export function notify<Value>(listener: ((value: Value) => void) | undefined, value: Value): void {
  try {
    listener?.(value);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
