/** Loaded into a process with `--expose-gc --import`. On SIGUSR2 it logs the bytes that remain after a collection. */
process.on("SIGUSR2", () => {
  gc?.();
  // Buffers are freed in a later turn.
  setImmediate(() => {
    gc?.();
    const { heapUsed, external, rss } = process.memoryUsage();
    process.stderr.write(`memory ${heapUsed + external} ${rss}\n`);
  });
});
