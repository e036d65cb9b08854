/** The routes of jobs accept any JSON number, and keep its digits. */
import { expect, it } from "vitest";
import { freshNamespace, send } from "../../../runtime/api.ts";

const sendJson = async (method: string, path: string, body: string): Promise<Response> =>
  send(method, path, { headers: { "content-type": "application/json" }, body });

const report = '"id":"q:1-0","token":1';

const long = "[1970670598291980288,1e400,12345678901234567.89,0.3333333333333333333333333333]";

it.each([
  ["/workflows/w", `{"steps":{"a":{"queue":"q","if":"input","equals":${long}}}}`],
  ["/schedules/s", `{"cron":"@daily","zone":"UTC","job":{"queue":"q","data":${long}}}`],
  ["/schedules/s", `{"cron":"@daily","zone":"UTC","run":{"workflow":"v","input":${long}}}`],
])("%s keeps the numbers of %s", async (path, body) => {
  const ns = freshNamespace();
  await sendJson("PUT", `${ns}/workflows/v`, '{"steps":{"a":{"sleep":1}}}');
  await sendJson("PUT", ns + path, body);
  expect(await (await send("GET", ns + path)).text()).toContain(long);
});

it("ids of 64 bits that round to the same double differ in keys of elements, conditions and data", async () => {
  const ns = freshNamespace();
  const [a, b] = ["1970670598291980288", "1970670598291980289"];
  const each = '"each":{"queue":"q","each":"input.list","key":"id"}';
  await sendJson("PUT", `${ns}/workflows/w`, `{"steps":{${each},"if":{"queue":"q","if":"input.id","equals":${b}}}}`);
  await sendJson(
    "POST",
    `${ns}/workflows/w/runs`,
    `{"input":{"id":${a},"list":[{"id":${a}},{"id":${b}},{"id":${a}}]}}`,
  );
  const claimed = await (await sendJson("POST", `${ns}/queues/q/claims`, '{"max":9}')).text();
  expect(claimed.match(/"step":"\w+"|"item":\{[^}]*\}/g)).toEqual(
    [a, b].flatMap((id) => ['"step":"each"', `"item":{"id":${id}}`]),
  );
  const add = async (id: string) => (await sendJson("POST", `${ns}/queues/r/jobs`, `{"key":"k","data":${id}}`)).status;
  expect([await add(a), await add(a), await add(b)]).toEqual([201, 200, 422]);
});

it("progress may be rounded", async () => {
  const body = `{"attempts":[{${report},"progress":0.33333333333333333333}]}`;
  expect((await sendJson("POST", `${freshNamespace()}/attempts`, body)).status).toBe(200);
});

const numbers = `[0.10000000000000001,0.12345678901234567,1.0,1.50,1E2,-0,{"__proto__":2.0},"1.0",7,${long}]`;

it("numbers keep their digits in data, checkpoints and results", async () => {
  const ns = freshNamespace();
  await sendJson("POST", `${ns}/queues/q/jobs`, `{"data":${numbers},"delay":0.0,"priority":5.0}`);
  const claimed = await (await sendJson("POST", `${ns}/queues/q/claims`, "{}")).text();
  expect(claimed).toContain(`"data":${numbers}`);
  const [{ id, token }] = (JSON.parse(claimed) as { jobs: [{ id: string; token: number }] }).jobs;
  for (const update of [`"checkpoint":${numbers},"progress":0.50`, '"done":2.0'])
    await sendJson("POST", `${ns}/attempts`, `{"attempts":[{"id":"${id}","token":${token},${update}}]}`);
  const job = await (await send("GET", `${ns}/jobs/${id}`)).text();
  for (const part of [`"data":${numbers}`, `"checkpoint":${numbers}`, '"result":2.0']) expect(job).toContain(part);
});

it("numbers keep their digits in the input of a run and the elements of its lists", async () => {
  const ns = freshNamespace();
  await sendJson("PUT", `${ns}/workflows/w`, '{"steps":{"data":{"queue":"q","each":"input.list","attempts":2.0}}}');
  await sendJson("POST", `${ns}/workflows/w/runs`, `{"input":{"rate":1.0,"list":[${numbers}]}}`);
  const claimed = await (await sendJson("POST", `${ns}/queues/q/claims`, "{}")).text();
  for (const part of ['"rate":1.0', `"item":${numbers}`]) expect(claimed).toContain(part);
});
