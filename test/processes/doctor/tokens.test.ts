/** The exit code of `synod doctor` for an API token that Synod refuses. */
import { createServer } from "node:http";
import { expect, it, onTestFinished } from "vitest";
import { served } from "../../support/served.ts";
import { useDoctor } from "./run.ts";

const doctor = useDoctor();

it("exits with 2 if the API token lacks a permission, and asks for the root token", async () => {
  const problem = { status: 403, code: "forbidden", detail: "refused", retryable: false, outcome: "not-applied" };
  const synod = await served(
    createServer((_request, response) => {
      response.writeHead(403, { "content-type": "application/problem+json" }).end(JSON.stringify(problem));
    }),
  );
  onTestFinished(async () => synod.stop());
  const { code, findings } = await doctor.report(["--url", synod.url], "a-limited-token");
  expect(findings["connection"]?.advice).toContain("root token");
  expect(code).toBe(2);
});
