/** No route of jobs accepts a number that a worker would get with other digits. */
import { expect, it } from "vitest";
import { freshNamespace, problemIn, send } from "../../api.ts";

const sendJson = async (method: string, path: string, body: string): Promise<Response> =>
  send(method, path, { headers: { "content-type": "application/json" }, body });

const report = '"id":"q:1-0","token":1';

it.each([
  ["POST /queues/q/jobs", '{"data":N}', "data"],
  ["POST /queues/q/jobs", '{"jobs":[{},{"data":{"ids":[N]}}]}', "jobs[1].data.ids[0]"],
  ["POST /attempts", `{"attempts":[{${report},"done":N}]}`, "attempts[0].done"],
  ["POST /attempts", `{"attempts":[{${report},"checkpoint":N}]}`, "attempts[0].checkpoint"],
  ["POST /workflows/w/runs", '{"input":N}', "input"],
  ["PUT /workflows/w", '{"steps":{"a":{"queue":"q","if":"input","equals":N}}}', "steps.a.equals"],
  ["POST /runs/w:1-0/events/paid", '{"data":N}', "data"],
  ["PUT /schedules/s", '{"cron":"@daily","zone":"UTC","job":{"queue":"q","data":N}}', "job.data"],
  ["PUT /schedules/s", '{"cron":"@daily","zone":"UTC","run":{"workflow":"w","input":N}}', "run.input"],
])("%s refuses a rounded number in %s", async (route, body, at) => {
  const [method = "", path] = route.split(" ");
  for (const number of ["1970670598291980288", "1e400", "12345678901234567.89"]) {
    const response = await sendJson(method, `${freshNamespace()}${path}`, body.replace("N", number));
    expect((await problemIn(response))["detail"]).toContain(`${at}: the number ${number} would be rounded`);
  }
});

it("progress may be rounded", async () => {
  const body = `{"attempts":[{${report},"progress":0.33333333333333333333}]}`;
  expect((await sendJson("POST", `${freshNamespace()}/attempts`, body)).status).toBe(200);
});

const numbers = '[0.10000000000000001,0.12345678901234567,1.0,1.50,1E2,-0,{"__proto__":2.0},"1.0",7]';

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
