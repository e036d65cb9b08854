/** A shared API token on a real server: the command, a backup, Consul's logout, and the gateways of releases. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { checkoutOf, isMissingRelease } from "../released/checkout.ts";
import { startStrict, type Strict } from "../strict/launcher.ts";
import { currentCode } from "../strict/switches.ts";
import { Issuer } from "../support/issuer.ts";
import { servedSynod } from "../support/served.ts";
import { commandFixture } from "./command/fixture.ts";

const { run, url } = commandFixture();

async function synod(line: string, at: string = url()): Promise<string> {
  const { code, stdout, stderr } = await run(line.split(" "), { url: at });
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

const ask = async (method: string, address: string, secret: string): Promise<Response> =>
  fetch(address, { method, headers: { authorization: `Bearer ${secret}` } });

/** @returns the status of a holder's attempt to revoke the token. */
const revokeSelf = async (at: string, secret: string): Promise<number> =>
  (await ask("DELETE", `${at}/tokens/self`, secret)).status;

it("[Z34] the command sets and removes the mark, which a change, a rotation and a restore keep", async () => {
  await synod("kv put a 1");
  await synod("token create page default:keys:read --shared");
  await synod("token change page --rate 100");
  const secret = await synod("token rotate page --overlap 0");
  const refused = await run(["token", "revoke", "self"], { env: { SYNOD_TOKEN: secret } });
  expect(refused.stderr).toContain("the token page is shared");

  const restored = await servedSynod();
  onTestFinished(restored.stop);
  await synod("backup saved");
  await synod("restore saved --all", restored.url);
  expect(await revokeSelf(restored.url, secret)).toBe(403);
  await synod("token change page --no-shared", restored.url);
  expect(await revokeSelf(restored.url, secret)).toBe(200);
});

/** The oldest release that may run beside this one, and the last that does not know the mark. */
const releases = ["0.6.0", "0.9.0"] as const;
const code = await Promise.all(
  releases.map(async (release) => [release, join(await checkoutOf(release), "workers/gateway.ts")] as const),
).catch((error: unknown) => {
  if (!isMissingRelease(error)) throw error;
});

describe.skipIf(code === undefined)("beside older releases", () => {
  let strict: Strict;
  beforeAll(async () => {
    strict = await startStrict({ code: Object.fromEntries(code ?? []) });
  });
  afterAll(async () => strict.stop());

  const useGateway = async (version: string): Promise<void> => strict.set({ versions: { gateway: version } });

  it("[Z34] Consul's logout ends a secret from a trust only if the trust is not shared", async () => {
    const issuer = await Issuer.start();
    onTestFinished(issuer.stop);
    await synod(
      `token create app default:keys:read --issuer ${issuer.url} --audience a --claims sub=s --shared`,
      strict.url,
    );
    const body = JSON.stringify({ AuthMethod: "app", BearerToken: await issuer.sign({ aud: "a", sub: "s" }) });
    const login = await fetch(`${strict.url}/v1/acl/login`, { method: "POST", body });
    const { SecretID: secret } = (await login.json()) as { readonly SecretID: string };
    const refused = await ask("POST", `${strict.url}/v1/acl/logout`, secret);
    expect([refused.status, await refused.text()]).toEqual([403, expect.stringContaining("the token app is shared")]);
    await synod("token change app --no-shared", strict.url);
    expect((await ask("POST", `${strict.url}/v1/acl/logout`, secret)).status).toBe(200);
  });

  it.each(releases)(
    "[Z34] a gateway of %s accepts the token and keeps its mark, but does not enforce it",
    async (release) => {
      const name = `page-${release}`;
      await useGateway(currentCode);
      await synod("kv put a 1", strict.url);
      const first = await synod(`token create ${name} default:keys:read --shared`, strict.url);

      await useGateway(release);
      expect(await (await ask("GET", `${strict.url}/kv/a`, first)).text()).toBe("1");
      await synod(`token change ${name} --rate 100`, strict.url);
      const second = await synod(`token rotate ${name} --overlap 0`, strict.url);
      const marking = await run(["token", "change", name, "--shared"], { url: strict.url });
      expect(marking.stderr).toContain("invalid-body");

      await useGateway(currentCode);
      expect(await revokeSelf(strict.url, second)).toBe(403);
      await useGateway(release);
      expect(await revokeSelf(strict.url, second)).toBe(200);
    },
  );
});
