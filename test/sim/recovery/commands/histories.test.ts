/** A recovery among several histories: after all regions were lost, or with the backups of another deployment. */
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { encodeManifest } from "../../../../src/backup/manifest.ts";
import { finishedManifest } from "../../../../src/backup/read.ts";
import { directoryArchive } from "../../../../src/cli/backup/directory.ts";
import { first } from "../../../unit/workers/features/regions/deployment.ts";
import { advisedIn, setUp } from "../../../unit/backup/operator.ts";

function withHistories() {
  const operator = setUp();
  const { deployment, http, run } = operator;
  const wipe = (regions: readonly string[] = first): void => {
    for (const region of regions) deployment.wipe(region);
  };
  const put = async (value: string, times = 1): Promise<void> => {
    for (let count = 0; count < times; count += 1) await http("PUT n/kv/k", value);
  };
  const post = async (path: string, json: object) => operator.send("POST", path, json);
  /** @param isOld whether the backup records no history. */
  const backUp = async (directory = "b", isOld = false, namespace = "n") => {
    const printed = await operator.save(`backup ${directory} --namespace ${namespace} --no-tokens --json`);
    const place = JSON.parse(printed.split("\n")[0] ?? "") as { namespace: string; name: string; history: string };
    const archive = directoryArchive(directory);
    const manifest = { ...(await finishedManifest(archive, place)), history: undefined };
    if (isOld) await archive.write(place, "manifest.json", await encodeManifest(manifest));
    await deployment.pass(1_000);
    return place;
  };
  /** Runs the command twice, and expects a refusal each time. @returns the command that the refusal offers. */
  const refuses = async (name: string, line = "recover b --yes"): Promise<string> => {
    const [before, { code, text }] = [await run(line), await run(line)];
    expect([before.code, code, text]).toEqual([1, 1, expect.stringContaining(name)]);
    expect(text).not.toContain("is working");
    const flag = /again with (--backup \S+)/.exec(text)?.[1];
    if (flag !== undefined) return `${line} ${flag}`;
    return text.includes("\n  synod ") ? advisedIn(text) : "";
  };
  /** As if the acceptors were stored without the time of their creation. */
  const forgetCreation = (): void => {
    for (const region of first) {
      const forget = "UPDATE acceptor SET enrolment = json_remove(enrolment, '$.identity.createdAt'), checksum = NULL";
      deployment.acceptorSql(region).all(forget);
      deployment.restart(region);
    }
  };
  return { ...operator, forgetCreation, wipe, put, post, backUp, refuses };
}

describe("the history in a backup", { timeout: 300_000 }, () => {
  it("[Y15] outlasts a lost region, a change of regions, a restore and a recovery, but not the loss of all", async () => {
    const { gateway, must, wipe, put, backUp } = withHistories();
    await put("old");
    const { history } = await backUp();
    const move = { regions: ["wnam", "enam", "apac"], epoch: 0, id: "operator" };
    const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(move) };
    const events = [
      async () => wipe(["wnam"]),
      async () => expect((await gateway.fetch(new Request("http://synod.test/ns/n/regions", init))).status).toBe(200),
      async () => must("restore b --replace"),
      async () => {
        wipe(["enam", "apac"]);
        await must("recover b --yes");
      },
    ];
    for (const event of events) {
      await event();
      expect((await backUp()).history).toBe(history);
    }
    wipe([...first, "apac"]);
    await put("new", 2);
    expect((await backUp()).history).toMatch(new RegExp(`^(?!${history})[0-9a-f]{12}$`));
  });

  it("[Y15] adds no field to the manifest, because the last release would refuse it", async () => {
    const { put, backUp } = withHistories();
    await put("old");
    const fieldsOf = (path: string | URL) => Object.keys(JSON.parse(readFileSync(path, "utf8")) as object);
    const released = fieldsOf(new URL("../../../unit/backup/fixtures/format-1/manifest.json", import.meta.url));
    expect(fieldsOf(`b/n/${(await backUp()).name}/manifest.json`)).toEqual(released);
  });
});

describe.each([false, true])("after all regions were lost (old backup: %s)", (isOld) => {
  it("[Y16] a recovery fails if clients have overtaken the backup's revision, and its advice works", async () => {
    const { http, must, wipe, put, backUp, refuses } = withHistories();
    await put("old\u0000\u0001");
    const { name } = await backUp("b", isOld);
    await put("later");
    await must("recover b --yes");
    wipe();
    await put("new", 3);
    const advice = await refuses(name);
    expect(await http("GET n/kv/k")).toBe("new");
    await must(advice);
    expect([await http("GET n/kv/k"), readdirSync("synod-replaced/n").length]).toEqual(["old\u0000\u0001", 1]);
    await must("recover b");
  });

  it.each(["saved", "other"])("[Y16] a backup with only decisions counts after a proposal for %s", async (id) => {
    const { http, run, must, wipe, backUp, refuses } = withHistories();
    for (const one of ["saved", "second"]) await http(`PUT n/decisions/${one}`, "ada");
    const { name } = await backUp("b", isOld);
    await must("recover b");
    wipe();
    await http(`PUT n/decisions/${id}`, "eve");
    // Y6: the restore fails at its end, because `saved` keeps its new value.
    if (id === "saved") expect((await run(await refuses(name))).code).toBe(1);
    else await must("recover b --yes");
    expect(await http("PUT n/decisions/second", "eve")).toContain('"ada"');
    await must("recover b");
  });

  it("[Y16] one directory serves through further losses", async () => {
    const { lost, http, must, wipe, put, backUp } = withHistories();
    for (const [round, regions] of [first, lost, first].entries()) {
      await put(`v${round}`);
      await backUp("b", isOld && round === 0);
      wipe(regions);
      await must("recover b --yes");
      expect(await http("GET n/kv/k")).toBe(`v${round}`);
      await must("recover b");
    }
  });
});

describe("a backup without a history", () => {
  it.each(["key", "compacted key", "job"])("[Y16] is not passed over if the namespace lacks its %s", async (lacked) => {
    const { http, must, wipe, put, post, backUp, refuses } = withHistories();
    await put("written at each start");
    await (lacked === "job" ? post("ns/n/queues/q/jobs", { data: 1 }) : http("PUT n/kv/order", "1"));
    const { name } = await backUp("b", true);
    await must("recover b");
    wipe();
    await put("written at each start", 5);
    if (lacked === "compacted key") await post("ns/n/compaction", { revision: 5 });
    await must(await refuses(name));
    await must("recover b");
  });

  it("[Y16] does not bring back what clients have deleted", async () => {
    const { http, must, put, post, backUp, forgetCreation } = withHistories();
    await put("old");
    const { name } = await backUp("b", true);
    await http("DELETE n/kv/k");
    await must("recover b --yes");
    await post("ns/n/compaction", { revision: 3 });
    expect(await must("recover b --yes")).not.toContain(name);
    forgetCreation();
    expect(await must("recover b --yes")).toMatch(new RegExp(`record no history.*${name}`));
    expect(await http("GET n/kv/k")).toBe("404");
  });

  it("[Y16] is not passed over if the start of the new history is unknown", async () => {
    const { wipe, put, backUp, refuses, forgetCreation } = withHistories();
    await put("old");
    const { name } = await backUp("b", true);
    wipe();
    await put("new", 3);
    forgetCreation();
    await refuses(name);
  });

  it.each([false, true])("[Y10, Y16] has API tokens that count (the new history has its own: %s)", async (hasOwn) => {
    const { http, must, wipe, createToken, backUp, refuses } = withHistories();
    await createToken("saved");
    const { name } = await backUp("b", true, "_system");
    await http("DELETE default/tokens/saved");
    await must("recover b");
    wipe();
    if (hasOwn) await createToken("saved");
    await http("PUT n/kv/k", "new");
    // Each backup raises the revision of the system namespace.
    for (let count = 0; count < 3; count += 1) await backUp("other");
    await must(hasOwn ? await refuses(name) : "recover b --yes");
    expect(await http("GET default/tokens")).toContain("saved");
  });
});

describe("a recovery", () => {
  it.each([1, 5])(
    "[Y16] does not choose between a backup and another history's survivor of %i writes",
    async (writes) => {
      const { lost, http, must, wipe, put, backUp, refuses } = withHistories();
      await put("old", 3);
      await http("PUT n/decisions/d", "ada");
      const { name } = await backUp();
      wipe();
      await put("new", writes);
      await http("PUT n/decisions/d", "eve");
      wipe(lost);
      // The survivor is the first choice.
      const ofSurvivor = await refuses(name);
      await must(writes === 1 ? `recover b --yes --backup n/${name}` : ofSurvivor);
      expect(await http("GET n/kv/k")).toBe(writes === 1 ? "old" : "new");
      // Y6
      expect(await http("GET n/decisions/d")).toContain('"eve"');
      await must("recover b");
    },
  );

  it.each([true, false])(
    "[Y16] says which source is its own, beside those of two test servers (the majority is lost: %s)",
    async (isLost) => {
      const { lost, http, run, must, save, wipe, put, backUp } = withHistories();
      await put("test", 9);
      await save("backup b --namespace n --no-tokens --replica weur");
      wipe();
      await put("test", 6);
      await backUp();
      wipe();
      await put("production");
      await backUp();
      await put("latest");
      if (isLost) wipe(lost);

      const { code, text } = await run("recover b --yes --namespace n");
      const [own = "", ...others] = text.split("\n- ").slice(1);
      const foreign = expect.stringContaining("a backup of other data, which would replace") as string;
      expect([code, others]).toEqual([1, [foreign, foreign]]);
      expect(own).toMatch(isLost ? /the surviving replica in weur/ : /the present data.*move the other backups away$/);
      if (isLost) await must(`recover b --yes --namespace n ${/--backup \S+/.exec(own)?.[0]}`);
      expect(await http("GET n/kv/k")).toBe("latest");
    },
  );

  it("[Y16] fails although the bucket has a later backup of the new history", async () => {
    const { wipe, put, backUp, refuses } = withHistories();
    await put("old");
    const { name } = await backUp();
    wipe();
    await put("new", 3);
    await refuses("nothing was restored", "restore b --all");
    await backUp();
    renameSync("b", "bucket");
    await refuses(name, "recover --stored --yes");
  });

  it.each(["kv/k", "decisions/d"])(
    "[Y16] names a backup with a later %s, which an earlier run lacked",
    async (path) => {
      const { http, must, wipe, put, backUp, refuses } = withHistories();
      await put("old");
      await backUp("older");
      await http(`PUT n/${path}`, "later");
      const { name } = await backUp();
      wipe();
      await must("recover older --yes");
      await must(await refuses(name));
      expect(await http(`GET n/${path}`)).toContain("later");
    },
  );

  it("[Y16] names a backup with a decision that the survivor lacked, after a run with a mistyped directory", async () => {
    const { deployment, lost, survivors, http, must, wipe, put, createToken, backUp, refuses } = withHistories();
    await put("old");
    await createToken("t");
    for (const region of survivors) deployment.down.add(region);
    await http("PUT n/decisions/d", "ada");
    const { name } = await backUp();
    wipe(lost);
    deployment.down.clear();
    await must("recover bakups --yes --namespace n");
    expect(await http("GET n/decisions/d")).toBe("404");
    await must(await refuses(name));
    expect(await http("GET n/decisions/d")).toContain('"ada"');
  });

  it("[Y16] names a backup although an earlier run has restored another history's higher revision", async () => {
    const { must, wipe, put, backUp, refuses } = withHistories();
    await put("old");
    const { name } = await backUp();
    wipe();
    await put("new", 3);
    await backUp("other");
    wipe();
    await must("recover other --yes");
    await refuses(name);
  });

  it("[Y16] does not prefer a restored history to the later backup of another history", async () => {
    const { must, wipe, put, backUp, refuses } = withHistories();
    await put("old");
    await backUp();
    await must("restore b --replace");
    await backUp();
    wipe();
    await put("new", 3);
    const { name } = await backUp();
    wipe();
    await refuses(name);
  });

  it("[Y10, Y16] keeps the API tokens of the new history, and fails", async () => {
    const { http, must, wipe, put, createToken, refuses } = withHistories();
    await put("old");
    await createToken("saved");
    await must("backup b --namespace n");
    wipe();
    await createToken("fresh");
    const advice = await refuses("not recovered: _system\n");
    expect([await http("GET n/kv/k"), await http("GET default/tokens")]).toEqual([
      "old",
      expect.stringContaining("fresh"),
    ]);
    await must(advice);
    expect(await http("GET default/tokens")).toContain("saved");
    await must("recover b");
  });

  it("[Y16] fails if it cannot read the newest backup of a working namespace", async () => {
    const { put, backUp, refuses } = withHistories();
    await put("old");
    writeFileSync(`b/n/${(await backUp()).name}/manifest.json`, "{");
    await refuses("is damaged");
  });

  it("fails if it has recovered nothing, and the directory is missing or the deployment is empty", async () => {
    const { http, must, refuses } = withHistories();
    mkdirSync("empty");
    for (const name of ["bakups", "empty"]) await refuses(`${name} has no backups`, `recover ${name}`);
    await http("PUT default/kv/greeting", "hello");
    await refuses("bakups has no backups", "recover bakups");
    expect(await must("recover empty")).toContain("empty has no backups");
  });
});
