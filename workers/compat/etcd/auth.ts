/**
 * The service `Auth`. A client logs in with an API token as its password, under any user name. The answer returns the
 * token, and the client then sends `Authorization: <token>`, as etcd clients do. There are no users or roles.
 */
import { formOf } from "../../../src/tokens/secrets.ts";
import { auditRefusal } from "../../http/permissions/audit.ts";
import { unauthorized } from "../../http/permissions/auth.ts";
import { problemOf } from "../../http/responses/problems.ts";
import { findPrincipal } from "../../features/tokens/lookup.ts";
import { header, message, regionIn } from "./responses.ts";
import type { EtcdCall } from "./calls.ts";
import { EtcdError, failing } from "./errors.ts";
import type { Message } from "./message.ts";
import { readRevision } from "../../replica-client/reads.ts";
import { limits } from "../../../src/support/limits.ts";

/** The token without a scheme, as etcd clients send it. */
export const etcdApiToken = (headers: Headers): string | null =>
  /^\s*(\S+)\s*$/.exec(headers.get("authorization") ?? "")?.[1] ?? null;

async function authenticate({ context, isRoot }: EtcdCall, from: Message): Promise<object> {
  from.text("name");
  const token = from.text("password");
  const form = formOf(token).type;
  if (context.open && form !== "synod") throw new EtcdError(9, "etcdserver: authentication is not enabled");
  if (!isRoot(token)) {
    try {
      if (form !== "synod" && form !== "uuid") throw unauthorized("the token is wrong");
      await findPrincipal(context, token, limits.tokens.tokenWaitMs);
    } catch (error) {
      const problem = auditRefusal(context, problemOf(error));
      if (problem.code !== "unauthorized") throw problem;
      throw new EtcdError(3, "etcdserver: authentication failed, invalid user ID or password");
    }
  }
  return message({ header: header(context, context.regions[0] ?? "", null), token });
}

async function status({ context }: EtcdCall): Promise<object> {
  return message({ header: header(context, context.regions[0] ?? "", null), enabled: !context.open });
}

const refusing = (text: string) => async (): Promise<object> => {
  throw new EtcdError(9, `etcdserver: ${text}`);
};

/** Adding a user or role is not supported. An empty name gets etcd's own error. */
const adding =
  (what: "user" | "role") =>
  async (_: EtcdCall, from: Message): Promise<object> => {
    if (from.text("name") === "") throw new EtcdError(3, `etcdserver: ${what} name is empty`);
    throw failing.unsupported(`adding a ${what}`);
  };

async function nothing({ context }: EtcdCall): Promise<object> {
  const { revision, headers } = await readRevision(context, { type: "local", maxAgeMs: null });
  return { header: header(context, regionIn(headers), revision) };
}

const noUser = refusing("user name not found");
const noRole = refusing("role name not found");

export const auth = {
  "auth/authenticate": authenticate,
  "auth/status": status,
  "auth/enable": refusing("root user does not exist"),
  "auth/disable": nothing,
  "auth/user/list": nothing,
  "auth/role/list": nothing,
  "auth/user/add": adding("user"),
  "auth/role/add": adding("role"),
  "auth/user/get": noUser,
  "auth/user/delete": noUser,
  "auth/user/changepw": noUser,
  "auth/user/grant": noUser,
  "auth/user/revoke": noUser,
  "auth/role/get": noRole,
  "auth/role/delete": noRole,
  "auth/role/grant": noRole,
  "auth/role/revoke": noRole,
} as const;
