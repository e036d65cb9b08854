/**
 * The manual's recipes for GitHub Actions and Cloudflare Access, run as printed. The JWTs have the real issuers' names and
 * documented claims. Each trust also gets `--jwks-url` on loopback, so Synod never contacts a real issuer.
 */
import { createServer } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { startSingle, type Single } from "../../src/launcher/single.ts";
import { Issuer } from "../support/issuer.ts";
import { served } from "../support/served.ts";
import { commandFixture } from "./command/fixture.ts";
import { blocksOf } from "./support/manual-page.ts";

const root = "the-root-token-of-this-test";
const github = "https://token.actions.githubusercontent.com";
const { directory, startProgram } = commandFixture();
let server: Single;
let issuer: Issuer;

beforeAll(async () => {
  issuer = await Issuer.start();
  const [dataDir, environment] = [join(directory, "closed"), { SYNOD_TOKEN: root }];
  server = await startSingle({ dataDir, port: 0, checkPrivate: true, environment, log: () => undefined });
});
afterAll(async () => Promise.all([server.stop(), issuer.stop()]));

const blockWith = (text: string): string =>
  ["docs/guides/tokens.md", "docs/reference/tokens.md"].flatMap(blocksOf).find((block) => block.text.includes(text))
    ?.text ?? expect.fail(text);

/** `synod` is the built command. The options of bash are those of a GitHub runner. */
async function shell(script: string, env: NodeJS.ProcessEnv = { SYNOD_TOKEN: root }, url = server.url) {
  const prelude = 'synod() { $SYNOD "$@"; }';
  const text = `${prelude}\n${script.replaceAll("https://synod.example", url)}`;
  return startProgram(["bash", "-eo", "pipefail", "-c", text], { url, env: { NO_PROXY: "*", ...env } }).ended;
}

async function createTrust(command: string, { url }: Issuer = issuer): Promise<void> {
  expect(await shell(`${command.trim()} --jwks-url ${url}/keys`)).toMatchObject({ code: 0, stderr: "" });
}

const jobClaims = (repository: string, id: string, ref: string): object => ({
  ...{ iss: github, sub: `repo:${repository}:ref:${ref}`, repository, repository_id: id, ref, ref_type: "branch" },
  ...{ repository_owner: repository.split("/")[0], repository_owner_id: "65", repository_visibility: "private" },
  ...{ event_name: "push", workflow: "deploy", run_id: "1", run_attempt: "1", runner_environment: "github-hosted" },
  job_workflow_ref: `${repository}/.github/workflows/deploy.yml@${ref}`,
});

it("the job with a stored secret writes the key", async () => {
  const SYNOD_TOKEN = (await shell("synod token create stored 'default:keys:write:config/*'")).stdout.trim();
  const script = blockWith("secrets.SYNOD_TOKEN").split("run: |\n")[1] ?? "";
  expect(await shell(script, { SYNOD_TOKEN, GITHUB_SHA: "by-secret" })).toMatchObject({ code: 0 });
  expect((await shell("synod kv get config/version")).stdout.trim()).toBe("by-secret");
});

it("[Z17] both jobs for GitHub Actions write the key, but only from the trusted repository and branch", async () => {
  await createTrust(blockWith("token create deploy"));
  for (const [sha, marker] of [
    ["by-curl", "id-token: write"],
    ["by-command", "synod token exchange"],
  ]) {
    const script = blockWith(marker ?? "").split("run: |\n")[1] ?? "";
    const runJob = async (claims: object, GITHUB_SHA = "of-a-stranger") => {
      issuer.jobClaims = claims;
      const [ACTIONS_ID_TOKEN_REQUEST_URL, ACTIONS_ID_TOKEN_REQUEST_TOKEN] = [
        `${issuer.url}/actions?api-version=2.0`,
        "of-the-runner",
      ];
      return shell(script, {
        GITHUB_ACTIONS: "true",
        GITHUB_SHA,
        ACTIONS_ID_TOKEN_REQUEST_URL,
        ACTIONS_ID_TOKEN_REQUEST_TOKEN,
      });
    };
    const own = await runJob(jobClaims("acme/shop", "456789", "refs/heads/main"), sha);
    expect([own.code, own.stdout + own.stderr]).toEqual([0, expect.stringMatching(/^::add-mask::synod_\w+$/m)]);
    for (const claims of [
      jobClaims("other/shop", "1", "refs/heads/main"),
      jobClaims("acme/shop", "456789", "refs/heads/x"),
    ]) {
      const { code, stderr } = await runJob(claims);
      expect([code === 0, stderr]).toEqual([false, expect.stringContaining("no trust fits this JWT")]);
    }
    expect((await shell("synod kv get config/version")).stdout.trim()).toBe(sha);
  }
});

it("the job with curl survives one 502 of the issuer", async () => {
  const unsteady = await Issuer.start();
  onTestFinished(unsteady.stop);
  await createTrust(blockWith("token create deploy").replace("deploy", "unsteady").replace("456789", "7"), unsteady);
  unsteady.jobClaims = jobClaims("acme/unsteady", "7", "refs/heads/main");
  // The job asks for its JWT twice, and then Synod asks for the keys.
  unsteady.nextStatuses = [502, 200, 502];
  const { code, stderr } = await shell(blockWith("id-token: write").split("run: |\n")[1] ?? "", {
    GITHUB_SHA: "after-a-502",
    ACTIONS_ID_TOKEN_REQUEST_URL: `${unsteady.url}/actions?api-version=2.0`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: "of-the-runner",
  });
  expect(code, stderr).toBe(0);
  expect(unsteady.requests).toEqual(["/actions", "/actions", "/keys", "/keys"]);
});

it("[Z17] a service token and a person get a secret through Cloudflare Access", async () => {
  await createTrust(blockWith("token create staff"));
  const common = {
    iss: "https://TEAM.cloudflareaccess.com",
    aud: ["AUD_TAG"],
    type: "app",
    iat: Math.floor(Date.now() / 1000),
  };
  const service = await issuer.sign({ ...common, sub: "", common_name: "an-id.access" });
  const personal = { ...common, sub: "a-user", email: "user@example.com", identity_nonce: "a-nonce", country: "US" };
  // Like Access, it checks the caller and passes the request on with the JWT in a header.
  const access = await served(
    createServer(({ method = "", url = "", headers }, response) => {
      const isService =
        headers["cf-access-client-id"] === "an-id.access" && headers["cf-access-client-secret"] === "a-secret";
      const assertion = { "cf-access-jwt-assertion": isService ? service : String(headers["cf-access-token"]) };
      void fetch(`${server.url}${url}`, { method, headers: assertion }).then(async (answer) =>
        response.writeHead(answer.status).end(`${(await answer.text()).trim()}\n`),
      );
    }),
  );
  onTestFinished(access.stop);
  const exchange = async (claims: object) => {
    const env = { CLIENT_ID: "an-id.access", CLIENT_SECRET: "a-secret", ACCESS_JWT: await issuer.sign(claims) };
    const { stdout } = await shell(blockWith("CF-Access-Client-Id"), env, access.url);
    return stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as { readonly secret: string });
  };
  const responses = await exchange(personal);
  expect(responses).toMatchObject([{ subject: "an-id.access" }, { subject: "user@example.com" }]);
  for (const { secret } of responses) {
    expect((await shell("synod token self", { SYNOD_TOKEN: secret })).stdout).toContain('"name":"staff"');
  }
  expect((await exchange({ ...personal, aud: ["another-application"] }))[1]).toMatchObject({ code: "unauthorized" });
});

it("synod token joins repeated claims, keeps the owner, and reports a wider trust", async () => {
  await createTrust(
    `synod token create ci shop:keys:read --issuer ${github} --audience a --claims repository_id=1 --claims ref=main`,
  );
  const lacking = await shell("synod token change ci --claims repository_id=2");
  expect([lacking.code, lacking.stderr]).toEqual([2, expect.stringContaining("--drop-claims ref")]);
  const refused = await shell("synod token change ci --drop-claims repository_id");
  expect([refused.code === 0, refused.stderr]).toEqual([false, expect.stringContaining("--any-owner")]);
  const rotated = await shell("synod token rotate ci --json");
  expect(JSON.parse(rotated.stdout)).toMatchObject({
    secret: null,
    trust: { claims: { repository_id: ["1"], ref: ["main"] } },
  });
  expect(await shell("synod token change ci --drop-claims repository_id --any-owner")).toMatchObject({
    code: 0,
    stderr: "synod: the trust accepts JWTs that it refused before: it no longer checks the claim repository_id\n",
  });
  const status = 'curl -sS --oauth2-bearer "$SYNOD_TOKEN" $SYNOD_URL/status';
  expect((await shell(`synod token change ci --rate 5; ${status}`)).stdout).not.toContain("strangers");
  expect((await shell(`synod token change ci --claims ref=main; ${status}`)).stdout).toContain(
    "strangers can use the trust ci",
  );
});
