/** Real clients of Consul and etcd with a limited API token. A client that is not installed is skipped with a message. */
import { readFileSync } from "node:fs";
import Consul from "consul";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { Issuer } from "../support/issuer.ts";
import { Site } from "./applications/site.ts";
import { hasPythonModule } from "./etcd/clients.ts";
import { missingFromConda, run } from "./services/programs.ts";
import { noPythonConsul } from "./services/python-consul.ts";
import { at, Tally } from "./services/tally.ts";
import { isMissing } from "../support/missing.ts";

const site = new Site(new Tally("logins"));
const rules = [{ ns: "default", on: "keys", prefix: "app/", may: ["read", "write"] }];
let secret = "";

beforeAll(async () => {
  await site.startSynod(true);
  secret = String(at(await site.ask("POST", "/tokens", { name: "app", rules, format: "uuid" }), "secret"));
});
afterAll(async () => site.end());

const python = async (program: string): Promise<string> => {
  const { hostname, port } = new URL(site.url);
  const { stdout, stderr } = await run("/usr/bin/python3", ["-c", program, hostname, port, secret], 120_000);
  return stdout + stderr;
};

it("npm's consul sends its token", async () => {
  const { hostname: host, port } = new URL(site.url);
  const client = new Consul({ host, port: Number(port), defaults: { token: secret } });
  onTestFinished(() => client.destroy());
  expect(await client.kv.set("app/npm", "1")).toBe(true);
  await expect(client.kv.set("other", "1")).rejects.toMatchObject({ statusCode: 403 });
});

it.skipIf(isMissing(noPythonConsul()))("python3-consul sends its token", async () => {
  const program = `import consul, sys
client = consul.Consul(host=sys.argv[1], port=int(sys.argv[2]), token=sys.argv[3])
print(client.kv.put("app/python", "1"))
try: client.kv.put("other", "1")
except consul.ACLPermissionDenied: print("denied")`;
  expect(await python(program)).toBe("True\ndenied\n");
});

it.skipIf(isMissing(hasPythonModule("etcd3gw") ? null : "python3-etcd3gw not installed"))(
  "etcd3gw logs in",
  async () => {
    const program = `import json, sys
from etcd3gw import exceptions
from etcd3gw.client import Etcd3Client
etcd = Etcd3Client(host=sys.argv[1], port=int(sys.argv[2]), api_path="/v3/")
login = etcd.post(etcd.get_url("/auth/authenticate"), json={"name": "app", "password": sys.argv[3]})
etcd.session.headers["Authorization"] = login["token"]
print(etcd.put("app/etcd", "1", etcd.lease(ttl=60)))
try: etcd.put("other", "1")
except exceptions.Etcd3Exception as error: print(json.loads(error.detail_text)["error"])`;
    expect(await python(program)).toBe("True\netcdserver: permission denied\n");
  },
);

it.skipIf(isMissing(missingFromConda("consul")))(
  "the command consul logs in with a JWT, reads its token and logs out",
  async () => {
    const issuer = await Issuer.start();
    onTestFinished(issuer.stop);
    const trust = { issuer: issuer.url, audience: "synod", claims: { sub: "system:serviceaccount:shop:*" } };
    await site.ask("POST", "/tokens", { name: "kubernetes", rules, trust });
    const jwt = site.file("jwt", await issuer.sign({ aud: "synod", sub: "system:serviceaccount:shop:web" }));
    const sink = site.file("sink", "");
    const consul = async (line: string): Promise<string> => {
      const { code, stdout, stderr } = await run(
        "env",
        [`CONSUL_HTTP_ADDR=${site.host}`, "consul", ...line.split(" ")],
        120_000,
      );
      return `${code}: ${stderr}${stdout}`;
    };
    const login = `login -bearer-token-file=${jwt} -token-sink-file=${sink} -meta=pod=web`;
    expect(await consul(`${login} -method=other`)).toMatch(/^1: .*403.*no trust fits/);
    expect(await consul(`${login} -method=kubernetes`)).toBe("0: ");
    const token = `-token-file=${sink}`;
    expect(await consul(`acl token read ${token} -self`)).toContain(readFileSync(sink, "utf8"));
    expect(await consul(`kv put ${token} app/command 1`)).toMatch(/^0: Success/);
    expect(await consul(`kv put ${token} other 1`)).toMatch(/^1: .*403/);
    expect(await consul(`logout ${token}`)).toBe("0: ");
    await expect
      .poll(async () => consul(`acl token read ${token} -self`), { interval: 3000 })
      .toMatch(/403 \(ACL not found\)/);
  },
);
