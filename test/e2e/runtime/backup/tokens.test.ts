/** When the system namespace counts as empty. `test/e2e/command/backup.test.ts` restores API tokens. */
import { expect, it } from "vitest";
import { expectProblem, putJson, send } from "../../../runtime/api.ts";
import { createToken } from "../../../runtime/tokens.ts";

it("[Y10] a deployment whose API token was revoked does not count as new", async () => {
  const { id } = await createToken([{ ns: "shop", on: "keys", may: ["read"] }]);
  expect((await send("DELETE", `/tokens/${id}`)).status).toBe(200);
  const response = await putJson("/ns/_system/restore/staged/r", { revision: 2, logTime: 0 });
  await expectProblem(response, 409, "namespace-not-empty", "not-applied");
});
