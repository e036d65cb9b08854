/** The values that a registration in Consul's API gets for fields that its body leaves out. */
import { regionName } from "../../../../src/support/brand.ts";
import { assert } from "../../../../src/support/assert.ts";
import { allowedIn } from "../../../features/services/checkers.ts";
import type { Call } from "../call.ts";
import { callerOf, type RegistrationDefaults } from "./register-body.ts";

/** Defaults for the agent's API: its node, the nearest region, and the address of the client. */
export function defaultsOf({ context, request, agent }: Call): RegistrationDefaults {
  const [nearest] = context.regions;
  assert(nearest !== undefined, "a deployment has regions");
  return {
    node: agent,
    region: regionName(nearest),
    address: callerOf(request.headers),
    allowed: allowedIn(context.config),
  };
}
