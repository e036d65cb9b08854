/** A disk changes single rows of acceptors. No client and no new region may get a wrong value (D4). */
import { describe, expect, it } from "vitest";
import { objectName } from "../../workers/adapters/port.ts";
import { Deployment, elsewhere, first, isOfType, type Gateway } from "../unit/workers/features/regions/deployment.ts";
import { exercise } from "./exercise.ts";
import { damagedVote, voteDamages } from "./faults/damaged-votes.ts";
import { faultFree } from "./swarm.ts";

it("[D4] [C2] the checkers find no fault while a minority's rows are damaged", async () => {
  const faults = new Set([damagedVote.name, "cut-link", "evict-acceptor", "evict-replica", "restart-gateway"]);
  const swarm = { ...faultFree, faults };
  const cases = [...Object.keys(voteDamages).map((kind) => `damaged-${kind}`), "damage-found"];
  const { missing } = await exercise([1, 2], cases, (seed) => ({ swarm, decisions: seed % 2 === 0 }), 12);
  expect(missing).toEqual([]);
});

const ids = ["alone", ...Array.from({ length: 20 }, (_, at) => `grouped-${10 + at}`)];
const all = ids.map((id) => ({ id, value: `${id}=1700` }));

async function withVotes(): Promise<Deployment> {
  const deployment = new Deployment();
  const gateway = deployment.gateway("wnam");
  await gateway.must("PUT /decisions/alone", "alone=1700");
  await gateway.must("POST /decisions", { proposals: all.slice(1) });
  await gateway.must("PUT /kv/k", "1700");
  await deployment.pass(30_000);
  return deployment;
}

function damage(deployment: Deployment, region: string, statement: string): void {
  const sql = deployment.acceptorSql(region);
  const before = sql.changes;
  sql.all(statement);
  expect(sql.changes - before).toBe(1);
  deployment.restart(region);
}

const changeValue = (id: string): string =>
  id === "alone"
    ? "UPDATE decisions SET value = replace(value, '1700', '9700') WHERE id = 'decision/alone'"
    : `UPDATE bundles SET votes = CAST(replace(votes, '${id}=1700', '${id}=9700') AS BLOB)`;

async function listed(gateway: Gateway): Promise<unknown> {
  const found: unknown[] = [];
  for (let cursor: unknown = ""; typeof cursor === "string";) {
    const { json } = await gateway.must(`GET /decisions${cursor === "" ? "" : `?cursor=${cursor}`}`);
    found.push(...(json["decisions"] as unknown[]));
    ({ cursor } = json);
  }
  return found;
}

async function expectValues(deployment: Deployment, home: string): Promise<void> {
  for (const { id, value } of all) {
    const read = await deployment.gateway(home).must(`GET /decisions/${id}`);
    const proposed = await deployment.gateway(home).must(`PUT /decisions/${id}`, "late");
    expect([read.json["value"], proposed.json["value"]], "[D4] the value").toEqual([value, value]);
  }
  expect(await listed(deployment.gateway(home)), "[D4] the list").toMatchObject(all);
}

const kindsOf = async (gateway: Gateway): Promise<unknown> =>
  (await gateway.must("GET /status")).json["warningDetails"];

describe.each(["alone", "grouped-15"])("a changed value of %s", (id) => {
  it.each(first)("[D4] in %s reaches no client, and the status names a repair that works", async (region) => {
    const deployment = await withVotes();
    damage(deployment, region, changeValue(id));
    await expectValues(deployment, region);

    deployment.restart(region);
    const command = `synod regions replace ${region} --force --namespace n`;
    const warning = { kind: "damaged-acceptor", region, severity: "critical", stopsWrites: false, command };
    expect(await kindsOf(deployment.gateway("wnam"))).toContainEqual(expect.objectContaining(warning));

    await deployment.gateway("wnam").change(first);
    await deployment.pass(30_000);
    expect(await kindsOf(deployment.gateway("wnam"))).toEqual([]);
    await expectValues(deployment, region);
  });

  it.each(first)("[D4] in %s reaches no new region", async (region) => {
    const deployment = await withVotes();
    damage(deployment, region, changeValue(id));
    await deployment.gateway(region).change(elsewhere);
    await expectValues(deployment, region);
  });

  it("[D4] fails a read, also a waiting one, while another region is down", async () => {
    const deployment = await withVotes();
    damage(deployment, "wnam", changeValue(id));
    deployment.down.add("enam");
    for (const query of ["", "?wait=1"])
      expect((await deployment.gateway("wnam").send(`GET /decisions/${id}${query}`)).status).toBe(503);
    await deployment.gateway("wnam").must("PUT /decisions/other", "x");
  });
});

it("[D4] a list and a change of regions pass another damaged row in each acceptor", async () => {
  const deployment = await withVotes();
  for (const [at, region] of first.entries()) damage(deployment, region, changeValue(`grouped-${12 + 3 * at}`));
  expect(await listed(deployment.gateway("wnam"))).toMatchObject(all);
  await deployment.gateway("wnam").change(elsewhere);
  await expectValues(deployment, "oc");
});

it("[D4] damaged rows in two acceptors stop no proposal of their group", async () => {
  const deployment = await withVotes();
  for (const [at, region] of ["enam", "weur"].entries()) damage(deployment, region, changeValue(`grouped-${12 + at}`));
  const proposals = ["grouped-12", "grouped-13", "new"].map((id) => ({ id, value: "late" }));
  const { json } = await deployment.gateway("wnam").must("POST /decisions", { proposals });
  expect(json["results"]).toMatchObject(["grouped-12=1700", "grouped-13=1700", "late"].map((value) => ({ value })));
});

it("[D4] a damaged id gives no decision a second value, although only one other acceptor has its vote", async () => {
  const deployment = new Deployment();
  await deployment.gateway("wnam").must("PUT /decisions/first", "x");
  deployment.down.add("weur");
  await deployment.gateway("wnam").must("POST /decisions", { proposals: all });
  await deployment.pass(1_000);
  deployment.acceptorSql("enam").changeFile((file) => {
    for (let at = 0; (at = file.indexOf("decision/grouped-19", at)) >= 0;) file.write("e", at);
  });
  deployment.restart("enam");
  deployment.down.add("wnam").delete("weur");

  for (const { id, value } of all) {
    const { json } = await deployment.gateway("weur").send(`PUT /decisions/${id}`, "second");
    expect(json["value"] ?? json["code"], "[D4] the value").toBeOneOf([value, "no-quorum"]);
  }
});

it("[D4] a change names a row that is damaged in one region and lost in another, and can pass it", async () => {
  const deployment = await withVotes();
  damage(deployment, "enam", changeValue("grouped-15"));
  deployment.wipe("weur");
  const gateway = deployment.gateway("wnam");
  const { json } = await gateway.must("POST /regions", { regions: first, epoch: 0 });
  expect(json).toMatchObject({ state: "inheriting", warnings: [expect.stringMatching(/in enam .*--skip-damaged/)] });
  await deployment.pass(60_000);
  expect((await deployment.gateway("wnam").send("GET /decisions/grouped-15")).status).toBe(503);

  const request = { regions: first, epoch: 1, id: "operator", skipDamaged: true };
  for (let status = 0; status !== 200;) ({ status } = await gateway.must("POST /regions", request));
  await expectValues(deployment, "wnam");
});

it("[D4] a change ends although a new acceptor has a damaged row", async () => {
  const deployment = await withVotes();
  // The last acceptor to join gets a row whose promise is no ballot.
  deployment.fate = ({ to, message }) => {
    const sql = deployment.databases.get(`acceptor ${objectName(to)}`);
    if (to.region === "oc" && message.includes('"type":"inherit"'))
      sql?.all("INSERT OR IGNORE INTO decisions (id, promised) VALUES ('decision/alone', '?')");
    return 0;
  };
  const calls = await deployment.callsOf(async () => deployment.gateway("wnam").change(elsewhere));
  expect(calls.filter((call) => isOfType(call, "inherit")).length).toBeLessThan(30);
  await expectValues(deployment, "oc");
});

it("[O10] a damaged size of the decisions is counted again", async () => {
  const deployment = await withVotes();
  const bytesOf = async (): Promise<unknown> => (await deployment.gateway("wnam").must("GET /status")).json["storage"];
  const before = await bytesOf();
  for (const region of first) damage(deployment, region, "UPDATE acceptor SET decision_size = 'X' || decision_size");
  expect(await bytesOf()).toEqual(before);
});

it.each(first)("[D4] a changed vote of the log in %s reaches no replica that has lost its rows", async (region) => {
  const deployment = await withVotes();
  damage(deployment, region, "UPDATE votes SET value = replace(value, '1700', '9700') WHERE value LIKE '%\"%1700\"%'");
  for (const [name, sql] of deployment.databases) {
    const tables = name.startsWith("replica") ? sql.all("SELECT name FROM sqlite_master WHERE type = 'table'") : [];
    for (const table of tables) sql.all(`DROP TABLE ${String(table["name"])}`);
  }
  for (const one of first) deployment.restart(one);
  expect((await deployment.gateway(region).must("GET /kv/k")).text, "[D4] the key").toBe("1700");
  expect(await kindsOf(deployment.gateway("wnam"))).toMatchObject([{ kind: "damaged-acceptor", region }]);
});

it("[D4] an acceptor whose shared row has changed counts as lost, and can be replaced", async () => {
  const deployment = await withVotes();
  damage(deployment, "wnam", "UPDATE acceptor SET promised = replace(promised, '[1,', '[0,')");
  await expectValues(deployment, "wnam");
  expect((await deployment.gateway("wnam").must("GET /regions")).json["lost"]).toEqual(["wnam"]);
  await deployment.gateway("wnam").change(first);
  await expectValues(deployment, "wnam");
  expect((await deployment.gateway("wnam").must("GET /kv/k")).text).toBe("1700");
});
