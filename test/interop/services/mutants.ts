/**
 * Mutants for `npm run suite -- services --mutants`: proxies in front of Synod that each make one mistake. Each names the
 * client that must detect it. This proves that the tests can fail.
 */
import { createServer, request } from "node:http";
import { served, type Served } from "../../support/served.ts";

interface ProxiedRequest {
  readonly method: string;
  readonly url: URL;
  readonly body: Buffer;
}

/** Returns the changed request, or an answer to send without calling Synod. */
type Mistake = (asked: ProxiedRequest) => ProxiedRequest | string;

export interface Mutant {
  readonly name: string;
  readonly wrong: string;
  /** The client that must detect the mistake. */
  readonly client: string;
  readonly mistake: Mistake;
}

/** Does not pass a parameter on. */
const without =
  (name: string): Mistake =>
  (asked) => {
    const url = new URL(asked.url);
    url.searchParams.delete(name);
    return { ...asked, url };
  };

/** Reports success without forwarding the request. */
const undone =
  (what: RegExp): Mistake =>
  (asked) =>
    what.test(`${asked.method} ${asked.url.pathname}`) ? "true" : asked;

const weightless: Mistake = (asked) => {
  if (!asked.url.pathname.startsWith("/services/")) return asked;
  return { ...asked, body: Buffer.from(asked.body.toString().replace(/,"weights":\{[^}]*\}/, "")) };
};

const mutant = (name: string, client: string, wrong: string, mistake: Mistake): Mutant => ({
  name,
  client,
  wrong,
  mistake,
});

export const mutants: readonly Mutant[] = [
  mutant("believes-any-cas", "npm consul", "a condition on the index is ignored", without("cas")),
  mutant("gives-a-lock-to-all", "npm consul", "what a session asks for is written without a lock", without("acquire")),
  mutant("keeps-keys-that-were-deleted", "python3-consul", "a deletion is not carried out", undone(/^DELETE \/v1\/kv/)),
  mutant("answers-who-is-ill", "python3-consul", "passing is ignored", without("passing")),
  mutant("never-waits", "python3-consul", "a wait for a change is answered at once", without("index")),
  mutant("ignores-tags", "prometheus", "a tag that is asked for is ignored", without("tag")),
  mutant("keeps-who-left", "prometheus", "a removed instance stays", undone(/^DELETE \/services/)),
  mutant("ignores-maintenance", "dig", "maintenance is not carried out", undone(/service\/maintenance/)),
  mutant("loses-weights", "haproxy", "all weigh the same", weightless),
  mutant("keeps-who-left-too", "haproxy", "a removed instance stays", undone(/^DELETE \/services/)),
];

export const mutantNamed = (name: string | undefined): Mutant | undefined => mutants.find((one) => one.name === name);

/** Starts a proxy for `upstream` that makes the mistake. */
export async function startMutant({ mistake }: Mutant, upstream: string): Promise<Served> {
  const server = createServer((incoming, outgoing) => {
    const parts: Buffer[] = [];
    incoming.on("data", (part: Buffer) => parts.push(part));
    incoming.on("end", () => {
      const { method = "GET", url = "/", headers } = incoming;
      const changed = mistake({ method, url: new URL(url, upstream), body: Buffer.concat(parts) });
      if (typeof changed === "string") return void outgoing.setHeader("content-type", "application/json").end(changed);
      const length = { "content-length": changed.body.length };
      const forwarded = request(changed.url, { method, headers: { ...headers, ...length } }, (answer) => {
        outgoing.writeHead(answer.statusCode ?? 502, answer.headers);
        answer.pipe(outgoing);
      });
      forwarded.on("error", () => outgoing.destroy());
      outgoing.on("close", () => forwarded.destroy());
      forwarded.end(changed.body);
    });
  });
  return served(server);
}
