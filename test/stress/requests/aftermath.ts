/** Checks that the data which generated requests have left breaks no list, no report, no backup and no restart. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { requestOf } from "./encoding.ts";
import { valueAt, withValue } from "./fields.ts";
import { curlOf, type Request } from "./http.ts";
import { describe, sendPatiently } from "./judge.ts";
import { jsonOf, type Route } from "./routes.ts";
import { validRequest, type Stage } from "./stage.ts";
import type { Tally } from "./tally.ts";

const reports =
  /^GET \/(attention|metrics|status|v1\/(catalog\/(services|nodes)|agent\/(services|checks)|session\/list))$/;

const isList = ({ name, fields }: Route): boolean =>
  /^GET [^{]+$/.test(name) && fields.some(({ at }) => at[0] === "query" && at[1] === "cursor");

/** @returns the body. Undefined after a failure. */
async function expectSuccess(
  url: string,
  request: Request,
  tally: Tally,
  when: string,
  route?: Route,
): Promise<string | undefined> {
  const reply = await sendPatiently(url, request);
  const isSuccess = reply.ending === "complete" && reply.status >= 200 && reply.status < 300;
  const fault = isSuccess ? (route?.misfit(reply) ?? null) : "it failed";
  if (fault === null) return reply.text;
  tally.fail(`${when}: ${route?.name ?? request.target}`, () => `${fault}: ${describe(reply)}\n  ${curlOf(request)}`);
  return undefined;
}

/** Reads each report, and each list to its end. */
export async function checkLists(
  url: string,
  { root }: Pick<Stage, "root">,
  routes: readonly Route[],
  tally: Tally,
  when: string,
): Promise<void> {
  for (const route of routes.filter((one) => isList(one) || reports.test(one.name))) {
    const seen = new Set<unknown>();
    let cursor: unknown;
    do {
      seen.add(cursor);
      const draft = withValue(route.example, ["query"], { cursor });
      const text = await expectSuccess(url, requestOf(route, draft, root), tally, when, route);
      cursor = valueAt(jsonOf(text ?? ""), ["cursor"]);
    } while (typeof cursor === "string" && !seen.has(cursor));
    if (typeof cursor === "string") tally.fail(`${when}: ${route.name}`, () => `the cursor ${String(cursor)} repeats`);
  }
}

export async function checkNeighbours(url: string, { neighbours }: Stage, tally: Tally, when: string): Promise<void> {
  for (const request of neighbours) await expectSuccess(url, request, tally, when);
}

/** Saves the namespace with the checkout's command, restores it under another name, and reads the copy. */
export async function checkBackup(
  url: string,
  { root }: Stage,
  routes: readonly Route[],
  tally: Tally,
  checkout: string,
  directory: string,
): Promise<void> {
  const copy = { ...root, namespace: `restored-${root.namespace}` };
  const synod = async (verb: string, namespace: string, ...more: readonly string[]): Promise<unknown> => {
    const flags = ["--url", url, "--namespace", namespace, "--timeout", "120", "--no-tokens", ...more];
    const args = [join(checkout, "src/cli/main.ts"), verb, join(directory, root.namespace), ...flags];
    return promisify(execFile)(process.execPath, args, { env: { ...process.env, SYNOD_TOKEN: root.secret } });
  };

  await expectSuccess(url, validRequest(root, "PUT", "/kv/saved", 1), tally, "before the backup");
  try {
    await synod("backup", root.namespace);
    await synod("restore", copy.namespace, "--jobs", "run");
  } catch (error) {
    tally.fail("backup and restore", () => String(error));
    return;
  }

  await expectSuccess(url, validRequest(copy, "GET", "/kv/saved"), tally, "after the restore");
  await checkLists(url, { root: copy }, routes, tally, "after the restore");
}
