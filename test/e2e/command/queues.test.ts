/** `synod queue`, and the flags of `enqueue` and `job` that replace and force. */
import { expect, it } from "vitest";
import { commandFixture } from "./fixture.ts";

const { run, client } = commandFixture();

const synod = async (line: string) => run(line.split(" "));
const jsonOf = async (line: string): Promise<unknown> => JSON.parse((await synod(line)).stdout);

it("changes only the settings that it names, and pauses", async () => {
  const flags = "--lease 7 --attempt-timeout 8 --attempts 2 --backoff 3 --concurrency 4 --per-group 5 --rate 10/60";
  await synod(`queue set tuned {"startWithin":99} ${flags} --rate-per-group 1/2 --ordered false`);
  expect(await jsonOf("queue pause tuned")).toMatchObject({
    ...{ lease: 7, timeout: 8, attempts: 2, backoff: { delay: 3 }, concurrency: 4, perGroup: 5, startWithin: 99 },
    ...{ rate: { jobs: 10, per: 60 }, ratePerGroup: { jobs: 1, per: 2 }, ordered: false, paused: true },
  });
  expect(await jsonOf("queue set tuned --rate None")).toMatchObject({ rate: null, lease: 7, paused: true });
  await synod("queue resume tuned");
  expect(await jsonOf("queue list")).toMatchObject({ queue: "tuned", paused: false });
  expect(await jsonOf("queue delete tuned")).toEqual({ queue: "tuned", jobs: 0, finished: true });
});

it("replaces, finds, cancels, retries and deletes jobs", async () => {
  const { id: old } = await client().enqueue("mail", 1, { key: "a+b", delay: 600 });
  expect((await synod("enqueue mail 1 --key a+b")).stderr).toContain("ignored: delay");
  const id = (await synod("enqueue mail 2 --key a+b --replace")).stdout.trim();
  expect(await jsonOf("queue find mail a+b")).toMatchObject({ id, data: 2 });
  expect(await jsonOf("queue jobs mail --state cancelled")).toMatchObject({ id: old });
  await synod(`job cancel ${id}`);
  // J38: the replaced job never runs again.
  expect(await jsonOf("queue retry mail --state cancelled")).toMatchObject({ jobs: 1 });
  expect(await jsonOf("queue jobs mail --state waiting")).toMatchObject({ id });
  expect(await jsonOf("queue clear mail --state waiting")).toMatchObject({ jobs: 1, finished: true });
  expect((await synod("queue find mail a+b")).code).toBe(1);
});

it("runs a delayed job now, and fails for a job that will not run", async () => {
  const { id } = await client().enqueue("later", 1, { delay: 86_400 });
  expect((await synod(`job promote ${id}`)).code).toBe(0);
  expect((await client().job(id)).waiting?.reason).not.toBe("delay");
  await client().cancelJob(id);
  expect((await synod(`job promote ${id}`)).code).toBe(1);
});

it("finds jobs and runs by key, lists the newest first, and prints why they wait", async () => {
  await synod("queue pause held");
  const { id: job } = await client().enqueue("held", 1);
  await client()
    .workflow("order")
    .put({ pack: { queue: "held" } });
  const first = await client().workflow("order").start(null, { key: "a+b" });
  const second = await client().workflow("order").start();
  const waiting = { reason: "paused", message: expect.stringContaining("The queue held is paused.") as string };
  for (const line of ["queue get held", `job get ${job}`, `run get ${first.id}`, "run find order a+b"])
    expect(await jsonOf(line)).toMatchObject({ waiting });
  const linesOf = async (line: string) =>
    (await synod(line)).stdout
      .trim()
      .split("\n")
      .map((text): unknown => JSON.parse(text));
  expect(await linesOf("run list order --newest")).toMatchObject([{ id: second.id, waiting }, { id: first.id }]);
  expect(await linesOf("queue jobs held --newest")).toMatchObject([{ run: second.id, waiting }, {}, { id: job }]);
  expect((await synod("run find order other")).code).toBe(1);
});

it.each([
  ["queue clear mail", "--state is needed"],
  ["queue delete mail --state dead", "--state does not belong"],
  ["queue set mail --rate 10", "as 10/60"],
  ["job retry mail:2-0 --force", "belongs to synod job cancel"],
])("refuses %s", async (line, message) => {
  expect(await synod(line)).toMatchObject({ code: 2, stderr: expect.stringContaining(message) as string });
});

it("lists jobs with all their data, and with the digits of its numbers", async () => {
  const data = `{"id":1970670598291980288,"text":"${"x".repeat(2_000)}"}`;
  await synod(`enqueue large ${data}`);
  expect((await synod("queue jobs large")).stdout).toContain(`"data":${data}`);
});
