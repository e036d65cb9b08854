/** The programs that `synod` runs: none of their processes outlives its lock, its job or its watch. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { runningProcesses, unlessFailed } from "../../../src/program/processes/table.ts";
import { isRunning } from "../../support/running.ts";
import { commandFixture } from "./fixture.ts";

const { directory, command, startProgram, start, run, client, url, proxy } = commandFixture();

/** An orphan that prints its id when it ignores all signals. */
const orphan = `(sh -c 'trap "" TERM INT HUP QUIT; echo $$; exec sleep 1000' &)`;
const shell = (script: string): readonly string[] => ["sh", "-c", `ulimit -c 0; ${script}`];

async function pidIn(text: () => string): Promise<number> {
  await expect.poll(text).toMatch(/^\d+\r?\n/m);
  return Number(/^\d+(?=\r?\n)/m.exec(text())?.[0]);
}

describe("synod lock", () => {
  it.each([
    ["SIGTERM", 143],
    ["SIGINT", 130],
    ["SIGHUP", 129],
    ["SIGQUIT", 131],
  ] as const)("releases after %s only when all processes have ended", async (signal, code) => {
    const relay = await proxy();
    const program = shell(`${orphan}; exec sleep 1000`);
    const holder = start(["lock", signal, "--ttl", "600", "--grace", "0.1", "--", ...program], { url: relay.url });
    const pid = await pidIn(() => holder.printed.stdout);
    const runningAtRelease = new Set<boolean>();
    relay.faultOf = ({ method }) => {
      if (method === "DELETE") runningAtRelease.add(isRunning(pid));
    };
    holder.child.kill(signal);
    expect(await holder.ended).toMatchObject({ code, stderr: "synod: ending the processes that sh left running\n" });
    expect([...runningAtRelease]).toEqual([false]);
    await (await client().lock(signal)).release();
  });

  it("passes SIGHUP to the program alone, and SIGTERM to its children, too", async () => {
    const child = `sh -c 'echo $$; exec sleep 1000'`;
    const script = `trap 'echo reload' HUP; trap : TERM; ${child} & while kill -0 $! 2>&-; do wait $!; done; exit 9`;
    const holder = start(["lock", "reload", "--ttl", "600", "--", ...shell(script)]);
    const pid = await pidIn(() => holder.printed.stdout);
    holder.child.kill("SIGHUP");
    await expect.poll(() => holder.printed.stdout).toContain("reload");
    expect(isRunning(pid)).toBe(true);
    holder.child.kill("SIGTERM");
    expect(await holder.ended).toMatchObject({ code: 9 });
  });

  it("leaves no process when it is killed with its process group", async () => {
    const script = `trap 'echo term' TERM; ${orphan}; while :; do sleep 1000 & wait; done`;
    const holder = start(["lock", "killed", "--ttl", "20", "--", ...shell(script)]);
    const pid = await pidIn(() => holder.printed.stdout);
    process.kill(-Number(holder.child.pid), "SIGKILL");
    // The pipes close when all processes have ended.
    expect((await holder.ended).stdout).toContain("term");
    await expect.poll(() => isRunning(pid)).toBe(false);
  });

  it("keeps its processes across renewals, and leaves none when it is stopped beyond its ttl", async () => {
    const relay = await proxy();
    const holder = start(["lock", "stopped", "--ttl", "6", "--", ...shell(`${orphan}; sleep 1000`)], {
      url: relay.url,
    });
    const pid = await pidIn(() => holder.printed.stdout);
    await expect.poll(() => relay.to("/stopped/").length > 2 || holder.printed.stderr !== "").toBe(true);
    // A slow machine may lose the lock.
    await expect.poll(() => isRunning(pid) || holder.printed.stderr.includes("lost")).toBe(true);
    holder.child.kill("SIGSTOP");
    await expect.poll(() => isRunning(pid), { interval: 300 }).toBe(false);
    holder.child.kill("SIGCONT");
    expect(await holder.ended).toMatchObject({ code: 125, stderr: expect.stringContaining("lost") as string });
  });

  it("starts nothing after a signal while it waits", async () => {
    await using _ = await client().lock("taken", { ttl: 600 });
    const relay = await proxy();
    const waiter = start(["lock", "taken", "--wait", "600", "--", "echo", "ran"], { url: relay.url });
    await expect.poll(() => relay.requests.length).toBeGreaterThan(0);
    waiter.child.kill("SIGQUIT");
    expect(await waiter.ended).toEqual({ code: 131, stdout: "", stderr: "" });
  });

  it.each(["keeps", "replaces"])("starts its watchdog while it waits, and %s it for the command", async (what) => {
    const held = await client().lock(what, { ttl: 600 });
    const waiter = start(["lock", what, "--wait", "600", "--", ...shell("echo $$; exec sleep 1000")]);
    const children = (): number[] =>
      (runningProcesses() ?? []).filter(({ parent }) => parent === waiter.child.pid).map(({ pid }) => pid);
    await expect.poll(children).toHaveLength(1);
    const [watchdog] = children() as [number];
    if (what === "replaces") {
      process.kill(watchdog, "SIGKILL");
      // This fails only when `synod` has collected the exit status.
      await expect.poll(() => unlessFailed(() => process.kill(watchdog, 0))).toBeUndefined();
    }

    await held.release();
    const pid = await pidIn(() => waiter.printed.stdout);
    expect([children().length, children().includes(watchdog)]).toEqual([2, what === "keeps"]);
    waiter.child.kill("SIGKILL");
    await expect.poll(() => isRunning(pid)).toBe(false);
    expect(waiter.printed.stderr).toBe("");
  });

  it("releases the lock if the command cannot be started", async () => {
    const { code, stderr } = await run(["lock", "unstarted", "--ttl", "600", "--", "synod.mjs/x"]);
    expect([code, stderr]).toEqual([126, expect.stringMatching(/^synod: .* cannot be started: .*\n$/)]);
    await (await client().lock("unstarted")).release();
  });

  it.runIf(process.platform === "linux")("leaves the terminal to its program, which gets Ctrl-C once", async () => {
    const count = `let n = 0; process.on("SIGINT", () => { n += 1; setTimeout(() => process.exit(40 + n), 300); });
      console.log("counting"); setInterval(() => {}, 1000);`;
    const env = {
      SHELL: "/bin/sh",
      COUNT: count,
      PROGRAM: `${orphan}; read word </dev/tty; echo "got $word"; exec ${process.execPath} --eval "$COUNT"`,
    };
    const line = 'exec $SYNOD lock terminal --ttl 600 --grace 0.1 -- sh -c "$PROGRAM"';
    const terminal = startProgram(["script", "-qec", line, "/dev/null"], { env, input: null });
    const pid = await pidIn(() => terminal.printed.stdout);
    terminal.child.stdin.write("hello\n");
    await expect.poll(() => terminal.printed.stdout).toMatch(/got hello[^]*counting/);
    terminal.child.stdin.write("\u0003");
    expect(await terminal.ended).toMatchObject({ code: 41 });
    expect(isRunning(pid)).toBe(false);
  });
});

it.each([
  ["lock", [], "locks", "${SYNOD_LOCK#*;}"],
  ["elect", ["--value", "me"], "elections", "${SYNOD_ELECTION#*;}"],
])("fences the writes inside synod %s", async (name, flags, path, token) => {
  await client()
    .workflow("fenced")
    .put({ only: { event: "go" } });
  const writes = [
    `kv put ${name} late`,
    `kv delete ${name}`,
    `enqueue ${name} 1`,
    "run start fenced",
    `txn <<'E'\n{"then":[{"delete":{"key":"${name}"}}]}\nE`,
  ];
  const lines = [...writes, `enqueue ${name} 2 --namespace other`].map((one) => `$SYNOD ${one}\n`);
  const script = `$SYNOD kv put ${name} early; echo ${token}; read word\n${lines.join("")}`;
  const holder = start([name, "a/b;c", ...flags, "--ttl", "6000", "--", ...shell(script)], { input: null });
  await fetch(`${url()}/${path}/a%2Fb%3Bc/${await pidIn(() => holder.printed.stdout)}`, { method: "DELETE" });
  holder.child.stdin.end("go\n");
  const { code, stderr } = await holder.ended;
  expect([code, stderr.match(/\(lock-lost\)/g)?.length]).toEqual([0, writes.length]);
  expect((await client().get(name))?.text()).toBe("early");
});

describe("after a jump of the clock", () => {
  /** Starts the command, and moves its clock forward by a day once its program runs. */
  async function jumped(args: readonly string[]) {
    const preload = join(directory, "jump.cjs");
    writeFileSync(preload, 'const { now } = Date; process.on("SIGUSR2", () => (Date.now = () => now() + 86_400_000));');
    const program = shell("echo $$ >&2; exec sleep 1000");
    const running = startProgram([process.execPath, "--require", preload, command, ...args, "--", ...program]);
    await pidIn(() => running.printed.stderr);
    running.child.kill("SIGUSR2");
    return running;
  }

  // With a long ttl, the program is killed before the timer of a renewal can notice the jump.
  it.each([["lock", "jumped"], ["elect", "jumped-leader", "--value", "a"], ["lease"]])(
    "[G57] synod %s says once why it has killed its program",
    async (...args) => {
      const { code, stderr } = await (await jumped([...args, "--ttl", "600"])).ended;
      expect({ code, stderr }).toEqual({
        code: 125,
        stderr: expect.stringMatching(/^\d+\nsynod: .* is lost.*\n$/) as string,
      });
    },
  );

  it("[G57] synod work says why it has killed its program", async () => {
    await client().queue("jumped").put({ lease: 600 });
    await client().enqueue("jumped", 1);
    const worker = await jumped(["work", "jumped"]);
    await expect.poll(() => worker.printed.stderr).toContain("synod: jumped:");
    worker.child.kill("SIGKILL");
    expect(worker.printed.stderr).toContain("another worker may have the job");
  });
});

describe("synod work", () => {
  it("gives a job back after the second signal, when all its processes have ended", async () => {
    const { id } = await client().enqueue("stubborn", 1);
    const worker = start(["work", "stubborn", "--", ...shell(`${orphan} >&2; sleep 1000`)]);
    const pid = await pidIn(() => worker.printed.stderr);
    worker.child.kill("SIGQUIT");
    await expect.poll(() => worker.printed.stderr).toContain("a second signal");
    worker.child.kill("SIGTERM");
    await expect.poll(async () => (await client().job(id)).state, { interval: 300 }).not.toBe("running");
    expect([isRunning(pid), (await worker.ended).code]).toEqual([false, 0]);
  });

  it("leaves no process when it is killed", async () => {
    await client().enqueue("killed", 1);
    const worker = start(["work", "killed", "--", ...shell("sleep 1000 & echo $! >&2; wait")]);
    const pid = await pidIn(() => worker.printed.stderr);
    worker.child.kill("SIGKILL");
    await expect.poll(() => isRunning(pid)).toBe(false);
  });

  it("leaves no process when it is stopped beyond the lease", async () => {
    await client().queue("stopped").put({ lease: 5 });
    await client().enqueue("stopped", 1);
    const worker = start(["work", "stopped", "--", ...shell(`${orphan} >&2; sleep 1000`)]);
    const pid = await pidIn(() => worker.printed.stderr);
    worker.child.kill("SIGSTOP");
    await expect.poll(() => isRunning(pid), { interval: 300 }).toBe(false);
    worker.child.kill("SIGKILL");
  });

  it("[G9] has ended all processes that ignore SIGTERM at the timeout before the next attempt starts", async () => {
    await client()
      .queue("overdue")
      .put({ timeout: 1, concurrency: 1, lease: 5, backoff: { delay: 0 } });
    const { id } = await client().enqueue("overdue", 1);
    // Later attempts look for the child of the first one.
    const file = join(directory, "overdue.pid");
    const script = `trap '' TERM
      if [ "$SYNOD_JOB_ATTEMPT" = 1 ]; then sleep 1000 & echo $! > ${file}; wait; fi
      ps -o stat= -p "$(cat ${file})" | grep -qv Z && echo running || echo gone`;
    const workers = [1, 2].map(() => start(["work", "overdue", "--", ...shell(script)]));
    const { result, errors } = await client().job(id, { wait: 60 });
    expect([result, errors?.[0]?.message]).toEqual(["gone", expect.stringMatching(/^timeout/)]);
    for (const { child } of workers) child.kill("SIGTERM");
  });

  it("reports the result of a cancelled command with --keep-result", async () => {
    await client().queue("kept").put({ lease: 9 });
    const { id } = await client().enqueue("kept", 1);
    const script = "trap 'echo charged; exit 0' TERM; echo $$ >&2; sleep 1000 & wait";
    const worker = start(["work", "kept", "--keep-result", "--", ...shell(script)]);
    await pidIn(() => worker.printed.stderr);
    await client().cancelJob(id);
    expect(await client().job(id, { wait: 60 })).toMatchObject({ state: "done", result: "charged" });
    worker.child.kill("SIGTERM");
  });

  it("runs a command once whose output is too large", async () => {
    const { id } = await client().enqueue("large", 1);
    const worker = start(["work", "large", "--", ...shell("head -c 80000 /dev/zero | tr '\\0' x")]);
    await expect.poll(async () => client().job(id)).toMatchObject({ state: "dead", attempts: 1 });
    worker.child.kill("SIGTERM");
  });

  it("ends with one line if the command cannot be started, and spends no attempt", async () => {
    const { id } = await client().enqueue("unstarted", 1);
    const { code, stderr } = await run(["work", "unstarted", "--", "synod.mjs/x"]);
    expect([code, stderr]).toEqual([127, expect.stringMatching(/^synod: .* cannot be started: .*\n$/)]);
    expect(await client().job(id)).toMatchObject({ attempts: 0 });
  });
});

describe("synod watch --exec", () => {
  it("ends its command before SIGTERM ends it, and does not count the change as handled", async () => {
    await client().put("watched", "1");
    const program = shell("sleep 1000 & echo $!; wait");
    const watcher = start(["watch", "watched", "--initial", "--state", "interrupted", "--exec", ...program]);
    const pid = await pidIn(() => watcher.printed.stdout);
    watcher.child.kill("SIGTERM");
    await watcher.ended;
    const isStored = existsSync(join(directory, "interrupted"));
    expect([watcher.child.signalCode, isRunning(pid), isStored]).toEqual(["SIGTERM", false, false]);
  });

  it("ends with one line if the command cannot be started", async () => {
    await client().put("watched", "2");
    const { code, stderr } = await run(["watch", "watched", "--initial", "--exec", "synod.mjs/x"]);
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^synod: .* cannot be started: .*\n$/)]);
  });
});
