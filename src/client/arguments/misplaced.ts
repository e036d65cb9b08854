/** The remedies for a value that stands in the place of a method's options. The console's bundle leaves this file out. */
import { forAll, ifType, type Remedy } from "./mistakes.ts";

const forHolds: Remedy = (value) =>
  typeof value === "function"
    ? "it takes no callback, so do the work after the call, and then call release()"
    : "pass { ttl }, in seconds";

/** Redis has `set(key, value, "EX", 60, "NX")`. */
const forPuts: Remedy = (value) =>
  ["number", "string"].includes(typeof value) ? 'pass an object, such as { ttl: 60, if: "absent" }' : null;

const remedyByMethod: Readonly<Record<string, Remedy>> = {
  Synod: () => "call new Synod(url, { token })",
  reset: () => "pass { now }",
  get: ifType("string", "call text() or json() on the result"),
  ...forAll(["lock", "stand", "lease"], forHolds),
  ...forAll(["put", "op.put", "pipeline.put"], forPuts),
  delete: ifType("string", "to delete several keys, call batch(keys.map((key) => op.delete(key)))"),
  "transaction.delete": ifType("string", "make one call for each key"),
  once: ifType("function", "the work comes last, as in once(key, { ttl }, work)"),
  watch: ifType("function", "it takes no callback, so write for await (const change of synod.watch(...))"),
  "transaction.put": ifType("number", "pass { ttl }, in seconds"),
};

/** The remedy for a value in the place of the options or after them, as in `lock(name, callback)`. */
export const remedyForOptions = (method: string): Remedy | undefined => remedyByMethod[method];
