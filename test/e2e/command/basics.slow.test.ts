/** The commands of coordination, as a shell uses them: output, exit codes and signals. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { commandFixture } from "./fixture.ts";

const { directory, command, start, run, client, url, proxy: startProxy } = commandFixture();
const node = (program: string): readonly string[] => ["--", process.execPath, "--eval", program];

describe("synod work", () => {
  it("runs a command for each job, and fences its writes", async () => {
    const { stdout } = await run(["enqueue", "q", '{"n":20}']);
    const text = await run(["enqueue", "q"], { input: '"text"\n' });
    const program = `
      const data = JSON.parse(require("node:fs").readFileSync(0, "utf8"));
      if (data === "text") throw new Error("no number");
      const args = [process.env.COMMAND, "kv", "put", "out", String(data.n)];
      require("node:child_process").execFileSync(process.execPath, args);
      console.log(JSON.stringify({ n: data.n + 1, id: process.env.SYNOD_JOB_ID }));`;
    const worker = start(["work", "q", "--concurrency", "2", ...node(program)], { env: { COMMAND: command } });
    const id = stdout.trim();
    expect(await client().job(id, { wait: 20 })).toMatchObject({ state: "done", result: { n: 21, id } });
    expect((await client().get("out"))?.text()).toBe("20");
    await expect.poll(async () => (await client().job(text.stdout.trim())).errors?.[0]?.message).toContain("no number");
    worker.child.kill("SIGTERM");
    expect(await worker.ended).toMatchObject({ code: 0 });
  });

  it("applies the effects that a command prints with its result", async () => {
    const worker = start(["work", "e", "--effects", "--", "cat"]);
    const effects = { writes: [{ put: { key: "effect", value: "1" } }], jobs: [{ queue: "e2", data: 2 }] };
    const valid = await client().enqueue("e", { result: 7, ...effects }, { attempts: 1 });
    const invalid = await client().enqueue("e", { result: 7, write: [] });
    expect(await client().job(valid.id, { wait: 20 })).toMatchObject({ state: "done", result: 7 });
    expect(await client().job(invalid.id, { wait: 20 })).toMatchObject({ state: "dead", attempts: 1 });
    expect((await client().get("effect"))?.text()).toBe("1");
    expect(await client().queue("e2").get()).toMatchObject({ jobs: { waiting: 1 } });
    worker.child.kill("SIGTERM");
    expect(await worker.ended).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("write is unknown") as unknown,
    });
  });

  it("applies a printed add with the result, and fails the attempt at its bound", async () => {
    const worker = start(["work", "seats", "--effects", "--", "cat"]);
    const effects = { writes: [{ add: { key: "seats", by: 1, max: 1 } }] };
    const ended = async () =>
      client().job((await client().enqueue("seats", effects, { attempts: 1 })).id, { wait: 60 });
    expect(await ended()).toMatchObject({ state: "done" });
    const errors = [{ message: expect.stringContaining("the key seats: the sum would be above max") as unknown }];
    expect(await ended()).toMatchObject({ state: "dead", errors });
    expect((await client().get("seats"))?.text()).toBe("1");
    worker.child.kill("SIGTERM");
    await worker.ended;
  });

  it("ends the command of a job that was cancelled", async () => {
    const { stdout } = await run(["enqueue", "r", "1"]);
    await fetch(`${url()}/queues/r`, {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: '{"lease":5}',
    });
    const worker = start(["work", "r", ...node("setInterval(() => undefined, 1000)")]);
    await expect.poll(async () => (await client().job(stdout.trim())).state).toBe("running");
    await fetch(`${url()}/jobs/${stdout.trim()}`, { method: "DELETE" });
    expect(await client().job(stdout.trim(), { wait: 20 })).toMatchObject({ state: "cancelled" });
    worker.child.kill("SIGTERM");
    expect(await worker.ended).toMatchObject({ code: 0 });
  });
});

describe("synod workflow, run and schedule", () => {
  const answer = async (args: readonly string[], input = ""): Promise<unknown> => {
    const { stdout, stderr } = await run(args, { input });
    return stderr === "" ? JSON.parse(stdout) : stderr;
  };

  it("[J104] retries a run after its clean-up only with --force", async () => {
    const synod = client();
    const trip = synod.workflow("trip");
    const [queue, wait] = ["trip", { event: "never", within: 1, after: ["flight"] }];
    await trip.put({ flight: { queue }, wait, cancel: { queue, onFailure: true, after: ["flight"] } });
    const worker = synod.work(queue, { sigterm: false }, () => "done");
    const { id } = await (await trip.start()).ended();
    await worker.stop();
    expect(await answer(["run", "retry", id])).toContain("Start a new run with a new key");
    expect(await answer(["run", "retry", id, "--force"])).toMatchObject({ state: "running" });
  });

  it("[J107] [J108] cancels a run with a clean-up only with a choice, also in a schedule", async () => {
    const steps = { review: { event: "approved" }, undo: { sleep: 600, onFailure: true } };
    await client().workflow("loan").put(steps);
    const { id } = await client().workflow("loan").start();
    expect(await answer(["run", "cancel", id])).toContain("--clean-up and --no-clean-up");
    expect(await run(["run", "cancel", id, "--clean-up", "--no-clean-up"])).toMatchObject({ code: 2 });
    expect(await answer(["run", "cancel", id, "--no-clean-up"])).toMatchObject({ state: "cancelled" });
    expect(await answer(["run", "cancel", id, "--clean-up"])).toMatchObject({ state: "running" });

    const put = ["schedule", "put", "loans", "--every", "86400", "--workflow", "loan", "--overlap", "replace"];
    expect(await answer(put)).toContain("--clean-up and --no-clean-up");
    expect(await answer([...put, "--clean-up"])).toMatchObject({ cleanUp: true });
    await client().schedule("loans").delete();
  });

  it("starts a run, which is cancelled, retried and approved", async () => {
    const steps = JSON.stringify({ steps: { review: { event: "approved" } } });
    expect(await answer(["workflow", "put", "release"], steps)).toMatchObject({ version: 1 });
    const id = (
      await run(["run", "start", "release", '{"n":1}', "--deadline", "900", "--group", "g", "--priority", "7"])
    ).stdout.trim();
    await client().run(id).cancel();
    expect(await run(["run", "wait", id])).toMatchObject({ code: 1 });
    expect((await run(["run", "list", "release", "--state", "cancelled"])).stdout).toContain(id);
    await client().run(id).retry({ from: "review" });
    expect(await answer(["run", "send", id, "approved", '"fine"'])).toMatchObject({ state: "done" });
    expect(await client().run(id).get()).toMatchObject({
      input: { n: 1 },
      group: "g",
      priority: 7,
      deadlineAt: expect.any(Number) as number,
      steps: { review: { result: "fine" } },
    });
  });

  it("leads from a failed run to the item that has failed", async () => {
    const workflow = client().workflow("scan");
    await workflow.put({ pages: { queue: "pages", each: "input", attempts: 1 } });
    const worker = client().work<{ item: string }>("pages", { onFailure: () => undefined }, ({ data }) => {
      if (data.item === "torn") throw new Error("unreadable");
    });
    const { id } = await workflow.start(["whole", "torn"]);
    const { stderr } = await run(["run", "wait", id]);
    await worker.stop();
    expect(stderr).toContain("job no. 1 of the step pages has failed");
    const advised = /synod (job get .*)/.exec(stderr)?.[1] ?? "";
    expect(await answer(advised.split(" "))).toMatchObject({ state: "dead", data: { item: "torn" } });
    expect(await answer(["run", "get", id])).toMatchObject({ steps: { pages: { failedJob: { index: 1 } } } });
  });

  it("sets and lists schedules", async () => {
    await answer(["schedule", "put", "yearly", "@yearly", "--zone", "Asia/Tokyo", "--queue", "y", "--data", "[1]"]);
    const shown = await client().schedule("yearly").get({ next: 1 });
    expect(shown).toMatchObject({
      job: { data: [1] },
      next: [{ at: expect.stringContaining("12-31T15:00") as string }],
    });
    expect(await answer(["schedule", "list"])).toMatchObject({ schedule: "yearly" });
    expect(await answer(["schedule", "pause", "yearly"])).toMatchObject({ paused: true });
    expect(await answer(["schedule", "put", "yearly", "--every", "90", "--queue", "y"])).toMatchObject({ every: 90 });
    expect(await answer(["schedule", "start", "yearly"])).toMatchObject({ kind: "job" });
    expect(await answer(["schedule", "resume", "yearly"])).toMatchObject({ paused: false });
    await client().schedule("yearly").delete();
    await expect(client().schedule("yearly").get()).rejects.toMatchObject({ code: "schedule-not-found" });
  });
});

describe("synod kv", () => {
  it("passes values through, and says no with exit code 1", async () => {
    expect(await run(["kv", "put", "a"], { input: "one\n" })).toEqual({ code: 0, stdout: "", stderr: "" });
    expect(await run(["kv", "get", "a"])).toEqual({ code: 0, stdout: "one\n", stderr: "" });
    const refused = await run(["kv", "put", "a", "two", "--if", "absent"]);
    expect(refused).toMatchObject({ code: 1, stdout: "" });
    expect(refused.stderr).toContain("precondition-failed");
    const [listed, missing, wrong] = await Promise.all([
      run(["kv", "list", "a", "--json"]),
      run(["kv", "get", "none"]),
      run(["kv", "put", "a", "two", "--if", "maybe"]),
    ]);
    expect(JSON.parse(listed.stdout)).toMatchObject({ key: "a", value: "one\n", version: 1 });
    expect([missing.code, missing.stdout, wrong.code]).toEqual([1, "", 2]);
  });

  it("says with exit code 3 that Synod cannot be reached", async () => {
    const proxy = await startProxy();
    proxy.faultOf = () => "refuse";
    const { code, stderr } = await run(["kv", "get", "a", "--timeout", "0.5"], { url: proxy.url });
    expect(code).toBe(3);
    expect(stderr).toMatch(/^synod: .* (cannot be reached|did not answer).*\n$/);
  });
});

describe("synod txn", () => {
  const swap = '{"if":[{"key":"t","version":{"equal":0}}],"then":[{"put":{"key":"t","value":"1"}}]}';

  it("commits once if the answer is lost, and says with exit code 1 that a comparison failed", async () => {
    const proxy = await startProxy();
    proxy.faultOf = () => (proxy.requests.length === 1 ? "lose" : undefined);
    const first = await run(["txn"], { input: `\ufeff${swap}`, url: proxy.url });
    expect([first.code, JSON.parse(first.stdout)]).toMatchObject([0, { succeeded: true }]);
    const second = await run(["txn", "--json"], { input: `\ufeff${swap}\r\n` });
    expect([second.code, JSON.parse(second.stdout)]).toMatchObject([1, { succeeded: false }]);
  });

  it("does not add under a lost lock", async () => {
    const input = '{"then":[{"add":{"key":"fenced","by":1}}]}';
    const { code, stderr } = await run(["txn"], { env: { SYNOD_LOCK: "gone;5" }, input });
    expect([code, await client().get("fenced")]).toEqual([1, null]);
    expect(stderr).toContain("lock-lost");
  });

  it("reads but does not write under a lost lock, and names the place of a mistake", async () => {
    const env = { SYNOD_LOCK: "gone;5" };
    const [read, written, wrong] = await Promise.all([
      run(["txn"], { env, input: '{"then":[{"get":{"key":"put"}}]}' }),
      run(["txn"], { env, input: `{"then":[{"txn":${swap}}]}` }),
      run(["txn"], { input: '{"then":[{"put":{"key":"t","valeu":"1"}}]}' }),
    ]);
    expect([read.code, written.code, wrong.code]).toEqual([0, 1, 2]);
    expect(written.stderr).toContain("lock-lost");
    expect(wrong.stderr).toContain("valeu");
  });
});

describe("synod lock", () => {
  it("returns the command's own exit code, and 124 while another client has the lock", async () => {
    const lock = await client().lock("busy");
    const codes = await Promise.all([
      run(["lock", "free", ...node("process.exit(7)")]),
      run(["lock", "absent", "--", join(directory, "no-such-command")]),
      run(["lock", "busy", ...node("")]),
      run(["lock", "free"]),
    ]);
    await lock.release();
    expect(codes.map(({ code }) => code)).toEqual([7, 127, 124, 2]);
  });

  it("ends the command and its children when the lock is lost, and refuses its writes", async () => {
    const wait = "(trap '' TERM; echo $SYNOD_LOCK; sleep 400); true";
    const holder = start(["lock", "deploy", "--ttl", "6", "--", "sh", "-c", wait]);
    await expect.poll(() => holder.printed.stdout).toMatch(/^deploy;\d+\n$/);
    const held = holder.printed.stdout.trim();
    await fetch(`${url()}/locks/deploy/${held.split(";")[1]}`, { method: "DELETE" });
    expect(await run(["kv", "put", "guarded", "1"], { env: { SYNOD_LOCK: held } })).toMatchObject({ code: 1 });
    expect(await client().get("guarded")).toBeNull();
    // The pipes close only when all descendants have ended.
    expect(await holder.ended).toMatchObject({ code: 125 });
  });

  it("passes a signal on", async () => {
    const program = "process.on('SIGTERM', () => process.exit(9)); console.log('up'); setInterval(() => {}, 1000)";
    const holder = start(["elect", "primary", "--value", "me", ...node(program)]);
    await expect.poll(() => holder.printed.stdout).toBe("up\n");
    holder.child.kill("SIGTERM");
    expect(await holder.ended).toMatchObject({ code: 9 });
  });
});

describe("synod watch", () => {
  it("ends with the reader of its output", async () => {
    await client().put("piped", "1");
    const { child, ended } = start(["watch", "piped", "--initial"]);
    child.stdout.destroy();
    expect(await ended).toMatchObject({ code: 0, stderr: "" });
  });

  it("runs a command for each change, and continues there after a restart", async () => {
    await client().put("jobs/1", "first");
    const state = join(directory, "state");
    const seen = join(directory, "seen");
    const handler = `
      const text = require("fs").readFileSync(0, "utf8");
      require("fs").appendFileSync(${JSON.stringify(seen)}, text);
      process.exit(text.includes("bad") ? 1 : 0);
    `;
    const flags = ["watch", "--prefix", "jobs/", "--initial", "--state", state];
    const args = [...flags, "--exec", process.execPath, "--eval", handler];
    const values = (): readonly string[] =>
      readFileSync(seen, "utf8")
        .trim()
        .split("\n")
        .map((line) => (JSON.parse(line) as { readonly value: string }).value);
    const first = start(args);
    await expect.poll(() => readable(state)).not.toBe("");
    await client().put("jobs/2", "bad");
    expect(await first.ended).toMatchObject({ code: 1 });
    expect(values()).toEqual(["first", "bad"]);
    // The change that was not handled comes again.
    expect(await run(args)).toMatchObject({ code: 1 });
    expect(values()).toEqual(["first", "bad", "bad"]);
  });
});

it.each([
  ["get a", 'did you mean "synod kv get"'],
  ["Lock", 'did you mean "synod lock"?'],
  ["lease grant", 'did you mean "synod leases grant"?'],
  ["kv get a --url URL/kv", "method-not-allowed"],
])("explains `synod %s`", async (line, text) => {
  const { code, stderr } = await run(line.replace("URL", url()).split(" "));
  expect([code, stderr]).toEqual([2, expect.stringContaining(text)]);
});

describe("single requests", () => {
  it("print the answer and nothing else", async () => {
    await client().register("web", { instance: "web-1", address: "10.0.0.1", port: 80 });
    const [decided, time, services, status] = await Promise.all([
      run(["decide", "who", "alice"]),
      run(["time"]),
      run(["services", "web"]),
      run(["status"]),
    ]);
    expect(decided.stdout).toBe("alice\n");
    expect(JSON.parse(time.stdout)).toMatchObject({ earliest: expect.any(Number) as number });
    expect(JSON.parse(services.stdout)).toMatchObject({ instance: "web-1", port: 80 });
    expect(JSON.parse(status.stdout)).toHaveProperty("replicas");
  });

  it("refuse a subcommand of decide, and propose nothing", async () => {
    const [mistaken, guessed, meant] = await Promise.all([
      run(["decide", "get", "orders/1"]),
      run(["decide", "show", "orders/1"]),
      run(["decide", "deleted", "yes"]),
    ]);
    for (const one of [mistaken, guessed]) expect(one).toMatchObject({ code: 2, stdout: "" });
    expect(mistaken.stderr).toContain("decide has no subcommands, so nothing was proposed");
    expect(meant).toMatchObject({ code: 0, stdout: "yes\n", stderr: "" });
    expect(await run(["decide", "get"])).toMatchObject({ code: 1, stdout: "" });
  });

  it("wait for a decision, and list decisions", async () => {
    const waiting = run(["decide", "race/2", "--wait", "Infinity"]);
    expect((await run(["decide", "race/2", "--wait", "1"])).stderr).toContain("no value was chosen for race/2");
    const own = client();
    await Promise.all([own.decide("race/2", "ada"), own.decide("race/1", Uint8Array.of(255)), own.decide("s", "1")]);
    expect((await waiting).stdout).toBe("ada\n");
    expect((await run(["decisions", "race/"])).stdout).toBe(
      '{"id":"race/1","value":"/w==","encoding":"base64"}\n{"id":"race/2","value":"ada"}\n',
    );
    expect((await run(["decisions", "race/", "--after", "race/1"])).stdout).toBe('{"id":"race/2","value":"ada"}\n');
  });

  it("refuse an empty value, as from an unset variable, and leave the decision open", async () => {
    const { code, stderr } = await run(["decide", "unset", ""]);
    expect([code, stderr]).toEqual([2, expect.stringContaining("the value is empty")]);
    expect((await run(["decide", "unset", "0"])).stdout).toBe("0\n");
  });

  it("tell the winner of a decision by the exit code, also when it asks again", async () => {
    const propose = async (...flags: string[]) => run(["decide", "release", "1.0", ...flags]);
    const keyed = ["--must-win", "--nonce", "runner 1"];
    const results = [
      await propose(...keyed),
      ...(await Promise.all([propose(...keyed), propose("--must-win"), propose()])),
    ];
    expect(results.map(({ code, stdout }) => `${code} ${stdout}`)).toEqual([
      "0 1.0\n",
      "0 1.0\n",
      "1 1.0\n",
      "0 1.0\n",
    ]);
  });

  it("begin the help with decisions, services and time, and end it with the operator's commands", async () => {
    const titles = (await run(["--help"])).stdout.match(/^\w.*(?=:$)/gm) ?? [];
    expect([...titles.slice(0, 3), titles.at(-1)]).toEqual(["Decisions", "Services", "Time", "Operating"]);
  });
});

function readable(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
