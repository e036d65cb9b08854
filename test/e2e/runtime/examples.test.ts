/** The example of each route is sent to an empty namespace, and gets a response like the one that it shows. */
import { env } from "cloudflare:workers";
import { expect, it, onTestFinished } from "vitest";
import { backupName, manifestFile } from "../../../src/backup/archive.ts";
import { readManifest } from "../../../src/backup/manifest.ts";
import { byteString, utf8 } from "../../../src/support/bytes.ts";
import type { Route } from "../../../workers/http/routing/declaration.ts";
import { BucketArchive } from "../../../workers/features/backup/bucket.ts";
import { routes } from "../../../workers/gateway/routes.ts";
import { freshNamespace, get, send } from "../../runtime/api.ts";
import { Stream } from "../../runtime/watching.ts";

async function sendExample(namespace: string, route: Route | undefined): Promise<Response> {
  if (route === undefined) throw new Error("an example follows a route that does not exist");
  const { url, body, status } = route.example;
  const type = typeof body === "string" ? route.body?.type : "application/json";
  const response = await send(route.method, `${namespace}${url}`, {
    headers: {
      ...(body === undefined ? {} : { "content-type": type ?? "" }),
      ...(status === 101 ? { upgrade: "websocket" } : {}),
    },
    ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  expect(response.status, route.id).toBe(status);
  return response;
}

/** Sends an example that another one follows, and waits for its effects. */
async function prepare(namespace: string, id: string): Promise<void> {
  const route = routes.find((one) => one.id === id);
  const response = await sendExample(namespace, route);
  if (id !== "setSchedule") return;
  // Synod plans a new schedule in a write of its own, which can follow the response.
  const written = revisionOf(response);
  await expect.poll(async () => revisionOf(await send("HEAD", `${namespace}/schedules`))).toBeGreaterThan(written);
}

const revisionOf = ({ headers }: Response): number => Number(headers.get("synod-revision") ?? NaN);

/** Fields whose values depend on the time, the machine or chance. Their schemas are still checked. */
const varying =
  /At$|_ms$|^(t[1-4]|now|remaining|since|next|ballot|acceptors|region|regions|agreed|refid|dataCentre|kid|x|cluster|namespace|warnings|output|replicas|clocks|gateway|counters)$/;

/** Tokens and the list of namespaces belong to the deployment, which all tests share. */
const isShared = ({ path }: Route): boolean => /^\/(tokens|namespaces)/.test(path);
const varyingShared = /^(id|number|secret|created|goneBy|revision|modRevision|cursor|namespaces|tokens)$/;

/** Fields that follow the clock in the response of one route only. */
const varyingIn: Readonly<Record<string, RegExp>> = { getBackupPage: /^(time|cursor)$/, finishRestore: /^revision$/ };

const nameOf = (namespace: string): string => namespace.slice("/ns/".length);

/** A pattern for a value that has all that the example has. */
function like(example: unknown, ignored: RegExp): unknown {
  if (Array.isArray(example)) return expect.arrayContaining(example.map((one) => like(one, ignored)));
  if (typeof example !== "object" || example === null) return example;
  const fields = Object.entries(example).flatMap(([name, value]) =>
    ignored.test(name) ? [] : [[name, like(value, ignored)] as const],
  );
  return expect.objectContaining(Object.fromEntries(fields));
}

async function firstEvent(response: Response): Promise<string> {
  const stream = new Stream(response);
  const { id, event, data } = (await stream.next()) ?? {};
  await stream.close();
  return `${id === null ? "" : `id: ${id}\n`}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
}

/** Each namespace draws the name of its history. */
const withoutHistory = (event = ""): string => event.replace(/(?<="history":")[0-9a-f]{12}/, "");

it.each(routes)("$method $path", async (route) => {
  const namespace = freshNamespace();
  const { after = [], response: shown } = route.example;
  if (isShared(route)) await (await send("DELETE", "/tokens/orders-api")).arrayBuffer();
  for (const id of after) await prepare(namespace, id);
  const response = await sendExample(namespace, route);
  response.webSocket?.accept();
  response.webSocket?.close();
  const advice = "correct the route's `example`, or name a field that varies in `varyingIn` of this test";
  if (typeof shown === "object")
    expect(await response.json(), advice).toEqual(
      like(shown, varyingIn[route.id] ?? (isShared(route) ? varyingShared : varying)),
    );
  else if (response.headers.get("content-type") === "text/event-stream")
    expect(withoutHistory(await firstEvent(response))).toBe(withoutHistory(shown));
  else if (route.id === "getMetrics")
    expect((await response.text()).replaceAll(nameOf(namespace), "default").slice(0, shown?.length)).toBe(shown);
  else if (shown !== undefined) expect(byteString(await response.bytes())).toBe(shown);
});

it("the example of a stored file is a valid manifest, which its request gets once the bucket has it", async () => {
  const { url, success } = routes.find(({ id }) => id === "getStoredBackupFile")?.example ?? expect.fail("no route");
  const namespace = freshNamespace();
  const archive = new BucketArchive(env.BACKUPS as R2Bucket);
  const place = { namespace: nameOf(namespace), name: url.split("/")[2] ?? "" };
  await archive.write(place, manifestFile, utf8(success as string));
  onTestFinished(async () => archive.remove(place));
  const { time, revision } = (await readManifest(archive, place)) ?? expect.fail("no manifest");
  expect(place.name).toBe(backupName(time, revision));
  expect(byteString(await (await get(`${namespace}${url}`)).bytes())).toBe(success);
});
