/** Many clients that wait for a change of a service, through the real objects. */
import { describe, expect, it } from "vitest";
import { freshNamespace, get, jsonIn, patiently, putJson, send } from "../../api.ts";
import { instance } from "./instance.ts";

describe("GET /services/{service}?index=&wait=", () => {
  it("holds 1,000 clients of two services at one replica, and wakes those of the one that changed, once", async () => {
    const ns = freshNamespace();
    await putJson(`${ns}/services/web/w1`, instance);
    await putJson(`${ns}/services/api/a1`, instance);
    const answered = { web: 0, api: 0 };
    const wait = async (service: "web" | "api", index: number) => {
      const response = await patiently(async () =>
        get(`${ns}/services/${service}?index=${index}&wait=60&consistency=local`),
      );
      answered[service] += 1;
      return jsonIn(response);
    };
    const web = Array.from({ length: 500 }, async () => wait("web", 2));
    const api = Array.from({ length: 500 }, async () => wait("api", 3));
    for (let i = 0; i < 3; i += 1) await patiently(async () => putJson(`${ns}/services/other/o${i}`, instance));
    expect(answered).toEqual({ web: 0, api: 0 });
    await patiently(async () => putJson(`${ns}/services/web/w2`, instance));
    for (const body of await Promise.all(web)) expect(body).toMatchObject({ index: 7, instances: { length: 2 } });
    expect(answered).toEqual({ web: 500, api: 0 });
    await patiently(async () => send("DELETE", `${ns}/services/api/a1`));
    for (const body of await Promise.all(api)) expect(body).toMatchObject({ index: 8, instances: [] });
  });
});
