/** `/backups`: the scheduled backups in the R2 bucket. Reading them needs no majority. */
import * as v from "valibot";
import { isBackupFile, manifestFile, timeOfBackup } from "../../../../src/backup/archive.ts";
import { systemNamespace } from "../../../../src/support/names/system-namespace.ts";
import type { RequestContext } from "../../../context.ts";
import { about, fields, named } from "../../../http/bodies/schemas.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { answerWith, jsonResponse } from "../../../http/responses/responses.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import type { Segment } from "../../../http/routing/segments.ts";
import { refuseMarked } from "../../namespaces/deleted.ts";
import { BucketArchive } from "../bucket.ts";
import { backupPermission } from "./backup.ts";

const segment = (what: string, isValid: (text: string) => boolean): Segment<string> => ({
  about: what,
  read(text) {
    if (isValid(text)) return text;
    throw new Problem("invalid-name", `expected: ${what}`);
  },
});

const listRoute = route({
  id: "listStoredBackups",
  method: "GET",
  path: "/backups",
  about: "list the namespace's scheduled backups in the R2 bucket",
  permission: backupPermission,
  responses: {
    200: {
      about: "The names of the backups, oldest first. A backup that has no file `manifest.json` is unfinished",
      json: named(
        "StoredBackups",
        fields({
          bucket: about("False if the Worker has no R2 bucket with the binding `BACKUPS`", v.boolean()),
          backups: v.array(v.string()),
          namespaces: about(
            `All namespaces that have backups. Present only if the request goes to the namespace \`${systemNamespace}\``,
            v.optional(v.array(v.string())),
          ),
        }),
      ),
    },
  },
  example: { url: "/backups", status: 200, response: { bucket: true, backups: [] } },
});

const fileRoute = route({
  id: "getStoredBackupFile",
  method: "GET",
  path: "/backups/{backup}/{file}",
  segments: {
    backup: segment("A name from `GET /backups`", (text) => timeOfBackup(text) !== null),
    file: segment("`manifest.json`, or a part that it names", isBackupFile),
  },
  about: "download one file of a scheduled backup",
  permission: backupPermission,
  responses: { 200: { about: "The file as it is stored", type: "application/octet-stream" } },
  problems: ["backup-not-found"],
  example: {
    url: `/backups/20261226T120000.000Z-1/${manifestFile}`,
    status: 404,
    success: JSON.stringify({
      format: 1,
      version: "0.3.0",
      namespace: "default",
      time: 1798286400000,
      slot: 0,
      revision: 1,
      logTime: 0,
      replica: null,
      counts: {},
      parts: [],
      sha256: "7fb735b9227943948a6a6050701d48b1756980ac7f04a7f148a394f2736c49db",
    }),
  },
});

export const storedBackupRoutes: readonly Served[] = [served(listRoute, list), served(fileRoute, file)];

const uncached = { "cache-control": "no-store" };

/** @throws {Problem} unless the caller is root, if the namespace was deleted (SPEC F13). */
async function openArchive(context: RequestContext, bucket: R2Bucket): Promise<BucketArchive> {
  if (!context.principal.root) await refuseMarked(context);
  return new BucketArchive(bucket);
}

async function list({ env, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const { namespace } = context;
  if (env.BACKUPS === undefined) return jsonResponse({ bucket: false, backups: [] }, 200, uncached);
  const archive = await openArchive(context, env.BACKUPS);
  const backups = (await archive.names(namespace)).filter((name) => timeOfBackup(name) !== null).toSorted();
  const all = namespace === systemNamespace && { namespaces: await archive.namespaces() };
  return jsonResponse({ bucket: true, backups, ...all }, 200, uncached);
}

async function file({ env, params, context }: Call<typeof fileRoute>): Responds<typeof fileRoute> {
  const place = { namespace: context.namespace, name: params.backup };
  const archive = env.BACKUPS === undefined ? null : await openArchive(context, env.BACKUPS);
  const bytes = archive === null ? null : await archive.read(place, params.file);
  if (bytes === null) throw new Problem("backup-not-found", `the bucket has no file ${params.file} of this backup`);
  return answerWith(bytes, 200, uncached, { "content-type": "application/octet-stream" });
}
