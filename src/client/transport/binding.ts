/** Tells which bindings lead to the same deployment. `local` of `synod/worker` makes a new binding for each request. */

/** A registered symbol, because `synod` and `synod/worker` are separate bundles. */
const mark = Symbol.for("synod.deployment");

/** @param deployment an object that stays the same between requests, such as the Worker's `env`. */
export const withDeployment = <Binding extends object>(deployment: object, binding: Binding): Binding =>
  Object.defineProperty(binding, mark, { value: deployment });

/** A service binding stays the same between requests, so it stands for itself. */
export const deploymentOf = (binding: object): object =>
  (Object.getOwnPropertyDescriptor(binding, mark)?.value as object | undefined) ?? binding;
