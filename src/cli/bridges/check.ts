/** `synod check`: runs the health checks that Synod cannot run, on the host of their services. It opens no port. */
import { command } from "../command.ts";
import { connectionFlags, explained, transportOf } from "../verbs/client.ts";
import { UsageError } from "../../program/errors.ts";
import { endSoon, log } from "../../program/output.ts";
import { onEndingSignals } from "../../program/signals.ts";
import { withVariableHint } from "../../program/token-advice.ts";
import { Agent } from "../../bridges/check/agent.ts";
import { runCheck } from "../../bridges/check/run.ts";

/** The node name of service instances that were registered without a node. */
const sharedNode = "synod";

export const check = command({
  name: "check",
  about: "run the health checks of this host",
  usage: ["--node NAME", "--address ADDRESS"],
  flags: {
    node: { value: "NAME", about: "the checks that were registered below /agent/NAME/v1" },
    address: {
      value: "ADDRESS",
      list: true,
      about: "the checks of instances with this address; separate several by commas",
    },
    commands: { about: "also run commands: every client that can register a check can then run programs here" },
    ...connectionFlags,
  },
  notes: `Instances of /services and of Consul's /v1 share the node "${sharedNode}": select those of this host with --address.
SYNOD_TOKEN in the environment is the API token.
Runs until SIGINT or SIGTERM, also while Synod cannot be reached. Exit code 2: wrong usage or token.`,
  run: async ({ values, switches }) =>
    explained(async () => {
      const addresses = values.address?.split(",").map((one) => one.trim()) ?? [];
      if (addresses.includes("") || (values.node === undefined && addresses.length === 0)) {
        throw new UsageError("name this host with --node NAME or --address ADDRESS (see --help)");
      }
      const transport = transportOf(values);
      onEndingSignals((name) => transport.lifetime.close(name));
      await new Agent(transport, {
        node: values.node ?? sharedNode,
        addresses,
        run: async (one, stop) => runCheck(one, switches.has("commands"), stop),
        log: (line) => log(`synod check: ${withVariableHint(line)}`),
      }).run();
      endSoon();
      return 0;
    }),
});
