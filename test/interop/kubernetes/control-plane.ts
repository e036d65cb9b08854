/**
 * Starts and stops Kubernetes' API server, controller manager and scheduler. By default all three listen on every
 * address, so each gets flags for loopback. There is no kubelet, and no pod runs.
 */
import { execFileSync, spawnSync, type ChildProcess } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Resources } from "../../support/measuring/resources.ts";
import { findPort } from "../../../src/launcher/ports.ts";
import { Api } from "./api.ts";

/** Each has a Lease of its name, which its leader renews every 2 s. A leader that cannot renew for 10 s exits. */
export const controllers = ["kube-controller-manager", "kube-scheduler"] as const;
const programs = ["kube-apiserver", ...controllers] as const;
type Program = (typeof programs)[number];
type Flags = Readonly<Record<string, string | number>>;

/** @throws {Error} that says how to get the programs, if one is missing. */
export function kubernetesVersion(): string {
  const versionOf = (program: string): string | null => {
    const { status, stdout } = spawnSync(program, [program === "openssl" ? "version" : "--version"]);
    return status === 0 ? stdout.toString().trim() : null;
  };
  const missing = [...programs, "openssl"].filter((program) => versionOf(program) === null);
  if (missing.length === 0) return versionOf("kube-apiserver") ?? "";
  throw new Error(`Not on the PATH: ${missing.join(", ")}. To install Kubernetes from conda-forge:

  micromamba create -p ~/kubernetes -c conda-forge kubernetes-server=1.34.3 openssl
  PATH=~/kubernetes/bin:$PATH npm run suite -- kubernetes
`);
}

/** Long enough for a busy machine. */
const patienceMs = 600_000;

export class ControlPlane {
  readonly api: Api;
  readonly #resources: Resources;
  readonly #directory: string;
  readonly #port: number;
  readonly #running = new Map<Program, ChildProcess>();

  static async prepare(resources: Resources): Promise<ControlPlane> {
    return new ControlPlane(resources, await findPort());
  }

  private constructor(resources: Resources, port: number) {
    this.#resources = resources;
    this.#directory = resources.subdirectory("kubernetes");
    this.#port = port;
    const token = randomUUID();
    this.#writeCredentials(token);
    this.api = new Api(this.#url, readFileSync(this.#file("server.crt")), token);
  }

  /** @returns the seconds until `/readyz` succeeds. */
  async startApiServer(etcdUrl: string, flags: Flags = {}): Promise<number> {
    const began = performance.now();
    this.#start("kube-apiserver", {
      "etcd-servers": etcdUrl,
      "advertise-address": "127.0.0.1",
      "secure-port": this.#port,
      "endpoint-reconciler-type": "none",
      "service-cluster-ip-range": "127.1.0.0/24",
      "tls-cert-file": this.#file("server.crt"),
      "tls-private-key-file": this.#file("server.key"),
      "token-auth-file": this.#file("tokens.csv"),
      "authorization-mode": "RBAC",
      "service-account-issuer": this.#url,
      "service-account-key-file": this.#file("accounts.key"),
      "service-account-signing-key-file": this.#file("accounts.key"),
      ...flags,
    });
    await this.until("the API server is ready", async () => (await this.api.send("GET", "/readyz")).status === 200);
    return (performance.now() - began) / 1000;
  }

  /** Returns when both lead. */
  async startControllers(): Promise<void> {
    const before = await this.leaders();
    const flags = { kubeconfig: this.#file("kubeconfig"), "secure-port": 0, "leader-elect": "true" };
    this.#start("kube-scheduler", flags);
    this.#start("kube-controller-manager", {
      ...flags,
      "service-account-private-key-file": this.#file("accounts.key"),
      "root-ca-file": this.#file("server.crt"),
      "flex-volume-plugin-dir": this.#file("plugins"),
    });
    await this.until("both controllers lead", async () =>
      (await this.leaders()).every(({ holder }, at) => holder !== "" && holder !== before[at]?.holder),
    );
  }

  async leaders(): Promise<readonly { readonly holder: string; readonly renewedAt: number }[]> {
    const { items } = await this.api.list("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases");
    return controllers.map((name) => {
      const spec = items.find(({ metadata }) => metadata.name === name)?.spec ?? {};
      const { holderIdentity = "", renewTime = "" } = spec as Readonly<Record<string, string>>;
      return { holder: holderIdentity, renewedAt: Date.parse(renewTime) };
    });
  }

  async kill(which: readonly Program[] = programs): Promise<void> {
    this.#expectRunning();
    for (const [program, child] of [...this.#running].filter(([name]) => which.includes(name))) {
      this.#running.delete(program);
      child.kill("SIGKILL");
      await once(child, "close");
    }
  }

  /** Polls, and ignores errors of `condition`. @throws {Error} as soon as a program has exited. */
  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    let cause: unknown;
    for (const end = performance.now() + patienceMs; performance.now() < end; await pause(250)) {
      this.#expectRunning();
      try {
        if (await condition()) return;
      } catch (error) {
        cause = error;
      }
    }
    throw new Error(`not within ${patienceMs / 1000} s: ${what}`, { cause });
  }

  /** The last lines of each program's log. */
  logs(): string {
    const tail = (program: Program): string =>
      readFileSync(this.#file(`${program}.log`), "utf8")
        .split("\n")
        .slice(-15)
        .map((line) => line.slice(0, 400))
        .join("\n");
    return [...this.#running.keys()].map((program) => `${program}:\n${tail(program)}`).join("\n");
  }

  get #url(): string {
    return `https://127.0.0.1:${this.#port}`;
  }

  #file(name: string): string {
    return join(this.#directory, name);
  }

  #expectRunning(): void {
    for (const [program, { exitCode, signalCode }] of this.#running) {
      if ((exitCode ?? signalCode) !== null) throw new Error(`${program} has exited with ${exitCode ?? signalCode}`);
    }
  }

  #start(program: Program, flags: Flags): void {
    const args = Object.entries({ "bind-address": "127.0.0.1", ...flags }).map(([name, value]) => `--${name}=${value}`);
    const log = openSync(this.#file(`${program}.log`), "a");
    // Other variables could name a proxy, or the developer's own cluster.
    const env = { PATH: process.env["PATH"] };
    this.#running.set(program, this.#resources.spawn(program, args, ["ignore", log, log], "SIGKILL", env));
    closeSync(log);
  }

  #writeCredentials(token: string): void {
    const certificate = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=kubernetes";
    const files = "-addext subjectAltName=IP:127.0.0.1 -keyout server.key -out server.crt";
    execFileSync("openssl", `${certificate} ${files}`.split(" "), { cwd: this.#directory, stdio: "pipe" });
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    writeFileSync(this.#file("accounts.key"), privateKey.export({ type: "sec1", format: "pem" }));
    writeFileSync(this.#file("tokens.csv"), `${token},admin,admin,system:masters\n`);
    const kubeconfig = {
      apiVersion: "v1",
      kind: "Config",
      clusters: [{ name: "test", cluster: { server: this.#url, "certificate-authority": this.#file("server.crt") } }],
      users: [{ name: "test", user: { token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    };
    writeFileSync(this.#file("kubeconfig"), JSON.stringify(kubeconfig));
  }
}
