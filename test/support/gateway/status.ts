/** Scripts the status of the acceptors and replicas, for routes that ask all objects while only one store exists. */
import { slot } from "../../../src/support/brand.ts";
import { version } from "../../../src/support/version.ts";
import { decodeClientRequest, encodeClientReply } from "../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../../workers/context.ts";
import type { Gateway } from "./permissions.ts";

/** The status of an enrolled acceptor without votes. */
export const voter = {
  dataCentre: "local",
  identity: { type: "enrolled" },
  inheriting: false,
  behind: [],
  isDamaged: false,
  damagedFiles: {},
  decisionsMark: "0/0",
  counter: 1,
  promised: null,
  floor: 0,
  highest: 0,
};

/** The details of a replica without trouble. */
export const details = { version, reloading: null, lastReload: null, disputed: null };

/** @param down the regions that do not answer. */
export function answerStatus(gateway: Gateway, down: ReadonlySet<string> = new Set()): void {
  const { store, context } = gateway;
  const call: RequestContext["transport"]["call"] = async (port, to, message, ...rest) => {
    if (down.has(to.region)) return null;
    if (port !== "client") return port === "acceptor-status" ? JSON.stringify(voter) : null;
    const request = decodeClientRequest(message);
    if (!request.ok || request.body.type !== "status") return context.transport.call(port, to, message, ...rest);
    const { revision } = store.driver.store;
    const log = { applied: slot(1), firstKept: slot(1), logTime: 0, waiting: 0, leading: false, leader: null };
    const status = { region: to.region, revision, halted: null, digest: null, details, ...log };
    return encodeClientReply({ type: "status", status });
  };
  gateway.context = { ...context, transport: { call } };
}
