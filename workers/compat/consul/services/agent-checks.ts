/**
 * `/v1/agent/check...`: checks of the agent's services and of its node, and their states.
 *
 * At a machine's own agent, `agent/check/register` takes a check's ID from the service or node that had it. The shared
 * agent keeps both checks under that ID. So does `agent/service/register`, for the checks in its body.
 */
import { agentNode, checkName, instanceName, sameNode } from "../../../../src/services/keys.ts";
import { checkStatuses } from "../../../../src/services/checks/checks.ts";
import type { CheckStatus, InstanceName } from "../../../../src/services/model.ts";
import { asPartialFailure, Problem } from "../../../http/responses/problems.ts";
import { allowedIn } from "../../../features/services/checkers.ts";
import { setCheck } from "../../../features/services/check-states.ts";
import { putNode } from "../../../features/services/services.ts";
import { removeCheckOf } from "./catalog-register.ts";
import { ConsulError } from "../errors.ts";
import { LookupReads } from "./lookup-reads.ts";
import { filterIn, onNode } from "./lookups.ts";
import type { Fields } from "../json.ts";
import { byPutOrGet } from "../put-or-get.ts";
import { checkOf, stateOf } from "./register-body.ts";
import {
  changeChecks,
  demandChecks,
  demandChecksById,
  instanceToChange,
  machineOf,
  needsOfChecks,
  withChecks,
} from "./registering.ts";
import { byField, checkJson, instanceChecksJson, filterFields } from "./json-views.ts";
import { onStoredNames, toRenew, type Need } from "../../../../src/tokens/needs.ts";
import { filterHeaders, needing, type Call, type Endpoints, type Handler } from "../call.ts";
import { renewing } from "../../../replica-client/renewing.ts";
import { needsOfChangeById } from "../../../features/services/permissions.ts";

const says =
  (status: CheckStatus): Handler =>
  async (call) =>
    set(call, status, call.parameter("note") ?? "");

const byId = (handler: Handler): Handler => needing(() => needsOfChangeById, handler);
/** A report that repeats the stored state only renews the check (SPEC Z12). */
const reporting = (handler: Handler): Handler => needing(() => needsOfChangeById.map(toRenew), handler);

export const agentCheckEndpoints = {
  "agent/checks": { GET: checks },
  "agent/check/register": { PUT: needing(needsOfRegister, register) },
  "agent/check/deregister/": byPutOrGet(byId(deregister)),
  "agent/check/pass/": byPutOrGet(reporting(says("passing"))),
  "agent/check/warn/": byPutOrGet(reporting(says("warning"))),
  "agent/check/fail/": byPutOrGet(reporting(says("critical"))),
  "agent/check/update/": { PUT: reporting(update) },
} satisfies Endpoints;

async function checks(call: Call): Promise<Response> {
  const filter = filterIn(call, filterFields.check);
  const reads = new LookupReads(call.context, { type: "linearizable" });
  const { instances, checks: own } = await onNode(reads, call.agent);
  const ofNode = own.map((view) => checkJson({ node: call.agent, service: null, instance: null, tags: [], view }));
  const json = [...ofNode, ...instances.flatMap(instanceChecksJson)].filter(filter);
  return call.json(byField(json, "CheckID"), { headers: filterHeaders(reads.isFiltered) });
}

async function registerIn(call: Call) {
  const from = await call.members();
  const instance = serviceIdIn(from);
  const name = from.text("Name") ?? "";
  if (name === "") throw from.missing("Name", `Missing check name${from.wrapperHint("check", "checks")}`);
  from.ignore("ServiceName", "ServiceTags", "Node", "Definition", "Type", "CreateIndex", "ModifyIndex");
  const owner = { node: call.agent, instance, id: null, name };
  // The check is built later, because its state may name the address of its instance, which must be read first.
  const checkAt = (address: string) => checkOf(from, owner, allowedIn(call.context.config), address);
  return { from, instance, checkAt };
}

async function needsOfRegister(call: Call): Promise<readonly Need[]> {
  const { instance, checkAt } = await call.parsed(registerIn);
  if (instance === null) return needsOfChecks(null, [checkAt("")]);
  return [...needsOfChangeById, onStoredNames("services:check"), onStoredNames("services:read")];
}

async function register(call: Call): Promise<Response> {
  const { from, instance, checkAt } = await call.parsed(registerIn);
  const of = instance === null ? null : await instanceToChange(call.context, call.agent, instance);
  const check = checkAt(of?.address ?? "");
  const unknown = new ConsulError(500, `ServiceID ${JSON.stringify(instance)} does not exist`);
  if (instance !== null && of === null) throw unknown;
  await (of === null ? demandChecks(call.context, null, [check]) : demandChecksById(call.context, of, [check]));
  // A check ID is unique per machine, so the instance or node that had this ID loses the check. The agent that all
  // machines share is an exception, because there the former owner may be on another machine.
  const isMoved =
    !sameNode(call.agent, agentNode) &&
    (await removeCheckOf(call.context, call.agent, check.definition.check, instance));
  try {
    if (of === null) await putNode(call.context, { ...(await machineOf(call)), checks: [check] });
    else if (!(await changeChecks(call.context, withChecks(of, [check])))) throw unknown;
  } catch (error) {
    throw isMoved && error instanceof Problem ? asPartialFailure(error) : error;
  }
  return call.warned([...new Set(from.warnings)]);
}

function serviceIdIn(from: Fields): InstanceName | null {
  const text = from.text("ServiceID") ?? "";
  if (text === "") return null;
  const instance = instanceName(text);
  if (instance !== null) return instance;
  throw new ConsulError(400, `Invalid ServiceID ${JSON.stringify(text.slice(0, 80))}`);
}

const missing = "Missing check ID";

async function deregister(call: Call): Promise<Response> {
  const text = call.name(missing);
  if (!(await removeCheckOf(call.context, call.agent, checkName(text)))) throw unknownCheck(text);
  return call.empty();
}

const unknownCheck = (text: string): ConsulError => {
  const hint = "Ensure that the check ID is passed, not the check name.";
  return new ConsulError(404, `Unknown check ID ${JSON.stringify(text.slice(0, 200))}. ${hint}`);
};

const noTtl = (text: string): string => `CheckID ${JSON.stringify(text.slice(0, 200))} does not have associated TTL`;

/** The 404 for the update of an unknown check. It includes the text of `noTtl`, which makes clients register again. */
const withoutTtl = (text: string): ConsulError => new ConsulError(404, `${unknownCheck(text).message} ${noTtl(text)}`);

async function update(call: Call): Promise<Response> {
  const from = await call.members();
  const [text, output] = [from.text("Status") ?? "", from.text("Output") ?? ""];
  from.end();
  const status = checkStatuses.find((one) => one === text);
  if (status === undefined) throw new ConsulError(400, `Invalid check status: '${text.slice(0, 80)}'`);
  return set(call, status, output);
}

/** Sets the state of a ttl check. The states of other checks come from their runs or from their targets. */
async function set(call: Call, status: CheckStatus, output: string): Promise<Response> {
  const text = call.name(missing);
  const check = checkName(text);
  if (check === null) throw withoutTtl(text);
  const state = stateOf(status, output.toWellFormed());
  try {
    const context = renewing(call.context, call.request.headers);
    await setCheck(context, { node: call.agent, check }, state, undefined, ["ttl"]);
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    if (error.code === "check-not-found" || error.code === "instance-not-found") throw withoutTtl(text);
    if (error.code !== "check-not-settable") throw error;
    throw new ConsulError(500, noTtl(text));
  }
  return call.empty();
}
