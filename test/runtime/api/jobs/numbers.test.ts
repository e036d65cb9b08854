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

it("a double that is printed with 17 digits reaches the worker as the same double", async () => {
  const queue = `${freshNamespace()}/queues/q`;
  expect((await sendJson("POST", `${queue}/jobs`, '{"data":0.10000000000000001}')).status).toBe(201);
  expect(await (await sendJson("POST", `${queue}/claims`, "{}")).json()).toMatchObject({ jobs: [{ data: 0.1 }] });
});
