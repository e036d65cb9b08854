/** `send` of `examples/python/synod.py` and the programs that use it, against a real Synod and against servers that fail. */
import { execFile } from "node:child_process";
import { createServer, type RequestListener } from "node:http";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasProgram } from "../support/missing.ts";
import { served, servedSynod, type Served } from "../support/served.ts";

const servers: Served[] = [];
let synodUrl = "";

beforeAll(async () => {
  const synod = await servedSynod();
  servers.push(synod);
  synodUrl = synod.url;
});
afterAll(async () => Promise.all(servers.map(async ({ stop }) => stop())));

async function serve(listener: RequestListener): Promise<string> {
  const server = await served(createServer(listener));
  servers.push(server);
  return server.url;
}

async function python(url: string, ...lines: readonly string[]): Promise<string> {
  const options = {
    cwd: new URL("../../examples/python", import.meta.url),
    env: { PATH: process.env["PATH"], SYNOD_URL: url },
  };
  const program = ["from synod import *", ...lines].join("\n");
  return (await promisify(execFile)("python3", ["-B", "-c", program], options)).stdout;
}

/** Lines of Python after which only waits move the clock. `hang` stands for a request that gets no response. */
const virtualTime = [
  "import runpy, synod, threading",
  "waits = []",
  "time.monotonic, time.sleep = lambda: sum(waits), waits.append",
  "threading.Event.wait = lambda _, seconds=0: waits.append(max(0, seconds))",
  "def hang(request, timeout): waits.append(timeout); raise TimeoutError()",
];

describe.skipIf(!hasProgram("python3")).concurrent("send", () => {
  it("returns a pair of status and text, with the headers and the bytes", async () => {
    const printed = await python(
      `${synodUrl}/ns/values`,
      "send('PUT', '/kv/text', 'blue')",
      "send('PUT', '/kv/binary', b'\\xff\\x00')",
      "text, binary = send('GET', '/kv/text'), send('GET', '/kv/binary')",
      "print(text, text.body, text.headers['etag'], binary, binary.body)",
    );
    expect(printed).toBe(`(200, 'blue') b'blue' "2" (200, b'\\xff\\x00') b'\\xff\\x00'\n`);
  });

  it("waits as long as the request asks Synod to", async () => {
    expect(await python(synodUrl, "print(send('GET', '/decisions/open?wait=45')[0])")).toBe("404\n");
  });

  it("returns the refusal of a write beyond the quota", async () => {
    const printed = await python(
      `${synodUrl}/ns/full`,
      `send('PUT', '/quota', '{"bytes":1000000}')`,
      "print([send('PUT', f'/kv/{n}', 'x' * 600000)[0] for n in range(4)][-1])",
    );
    expect(printed).toBe("507\n");
  });

  it("retries with one key after an internal error, a proxy's page, and an error whose body breaks off", async () => {
    const keys: unknown[] = [];
    const url = await serve(({ headers }, response) => {
      const attempt = keys.push(headers["idempotency-key"]);
      if (attempt === 1) response.writeHead(500).end('{"code":"internal","retryable":false}');
      else if (attempt === 2)
        response.writeHead(502, { "retry-after": new Date().toUTCString() }).end("\xff", "latin1");
      else if (attempt === 3) response.writeHead(409, { "content-length": 9, connection: "close" }).end("{");
      else response.end("done");
    });
    expect(await python(url, "print(*send('PUT', '/kv/a', '1'))")).toBe("200 done\n");
    expect({ attempts: keys.length, keys: new Set(keys).size }).toEqual({ attempts: 4, keys: 1 });
  });

  it("[G7] raises if a refusal that Synod may not have stored follows an attempt in doubt", async () => {
    // The path lists the statuses of the attempts. 0 is a broken connection.
    const attempts = new Map<unknown, number>();
    const url = await serve(({ url: path = "", headers, socket }, response) => {
      const attempt = (attempts.get(headers["idempotency-key"]) ?? 0) + 1;
      attempts.set(headers["idempotency-key"], attempt);
      const status = Number(path.split("/")[attempt]);
      const problem = JSON.stringify({ retryable: status === 503, outcome: "not-applied" });
      if (status === 0) socket.destroy();
      else response.writeHead(status).end(status === 502 || status === 408 ? "A proxy's page" : problem);
    });
    const inDoubt = [
      "PUT /0/401",
      "PUT /0/403",
      "PUT /0/413",
      "PUT /0/507",
      "PUT /0/408",
      "PUT /502/403",
      "PUT /0/503/403",
    ];
    const settled = ["PUT /0/409", "PUT /0/412", "PUT /503/403", "PUT /403", "PUT /408", "GET /0/403"];
    const printed = await python(
      url,
      ...virtualTime,
      `for call in ${JSON.stringify([...inDoubt, ...settled])}:`,
      "    try: print(send(*call.split())[0])",
      "    except SynodError as error: print('may have taken effect' in str(error))",
    );
    expect(printed.trim().split("\n")).toEqual([...inDoubt.map(() => "True"), ...settled.map((one) => one.slice(-3))]);
  });

  it("does not take a proxy's page with the status 200 for a success", async () => {
    const url = await serve((_request, response) => {
      response.writeHead(200, { "content-type": "text/html; charset=utf-8" }).end("<h1>Maintenance</h1>");
    });
    await expect(python(url, ...virtualTime, "send('PUT', '/locks/a/2')")).rejects.toThrow(/SynodError.*Maintenance/);
  });

  it.each([
    [429, 30.5],
    [503, 30.5],
    [502, 0.5],
    [522, 0.5],
  ])("after %i with a Retry-After of 30 s, waits for %d s", async (status, seconds) => {
    const statuses = [status, 200];
    const url = await serve((_request, response) => {
      response.writeHead(statuses.shift() ?? 500, { "retry-after": "30" }).end();
    });
    expect(await python(url, ...virtualTime, "print(send('GET', '/kv/a')[0], waits)")).toBe(`200 [${seconds}]\n`);
  });

  it("gets an id from propose.py in which no proxy can merge slashes", async () => {
    const paths: unknown[] = [];
    const url = await serve(({ url: path }, response) => {
      paths.push(path);
      response.end('{"yours":true,"value":"x"}');
    });
    await python(url, "sys.argv[1:] = ['rides//1', 'x']", "import propose");
    expect(paths).toEqual(["/decisions/rides%2F%2F1"]);
  });

  it("gives its last attempt only the rest of the timeout", async () => {
    const call = ["try: send('GET', '/kv/a', timeout=100)", "except SynodError: print(sum(waits))"];
    expect(await python(synodUrl, ...virtualTime, "synod.urlopen = hang", ...call)).toBe("100.0\n");
  });

  it("ends a script after 20 attempts, with the cause", async () => {
    let attempts = 0;
    const url = await serve((_request, response) => {
      attempts += 1;
      response.writeHead(503).end('{"code":"no-quorum","retryable":true}');
    });
    await expect(python(url, "send('GET', '/kv/a')")).rejects.toThrow(/SynodError: Synod does not answer.*no-quorum/);
    expect(attempts).toBe(20);
  });

  it("raises an ordinary exception after its timeout, also if the server is silent", async () => {
    const url = await serve(() => undefined);
    const printed = await python(url, "try: send('GET', '/kv/a', timeout=1)", "except Exception as e: print(repr(e))");
    expect(printed).toMatch(/^SynodError.*timed out/);
  });
});

describe.skipIf(!hasProgram("python3")).concurrent("the programs that keep running", () => {
  it("service.py renews within its ttl of 15 s although one renewal hangs", async () => {
    const printed = await python(
      `${synodUrl}/ns/service`,
      ...virtualTime,
      "steps = [urlopen, hang, lambda *_, **__: sys.exit(print(time.monotonic()))]",
      "synod.urlopen = lambda request, timeout: steps.pop(0)(request, timeout=timeout)",
      "runpy.run_path('service.py')",
    );
    expect(parseFloat(printed)).toBeLessThan(15);
  });

  it("nightly.py stops at the first renewal that finds its lock lost, and prints the cause", async () => {
    let renewals = 0;
    const url = await serve(({ method }, response) => {
      if (method === "POST") response.writeHead(201).end('{"token":2}');
      else if (method !== "PUT") response.writeHead(404).end();
      else if ((renewals += 1) === 1) response.end("{}");
      else response.writeHead(412).end('{"code":"lock-lost"}');
    });
    const endlessJob = "exec(open('nightly.py').read().replace('range(3)', 'range(10**9)'))";
    await expect(python(url, endlessJob)).rejects.toThrow(/lock-lost.*the lock is lost/s);
    expect(renewals).toBe(2);
  });

  it("config.py continues after a stream that breaks off inside an event, and decodes a binary value", async () => {
    const changes = (id: number, change: object): string =>
      `id: ${id}\nevent: changes\ndata: ${JSON.stringify({ events: [change] })}\n\n`;
    const places: unknown[] = [];
    const url = await serve(({ url: path = "", socket }, response) => {
      if (path === "/kv/config") return void response.writeHead(200, { "synod-revision": 4 }).end("blue");
      const watches = places.push(/place=(\d+)/.exec(path)?.[1]);
      const brokenOff = changes(6, { value: "green" }) + changes(7, { value: "red" }).slice(0, 40);
      // The first chunk announces more bytes than follow.
      if (watches === 1) socket.end(`HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nfff\r\n${brokenOff}`);
      else response.end(changes(7, { value: "/w==", encoding: "base64" }));
    });
    const printed = await python(
      url,
      "pauses = [lambda: None, sys.exit]",
      "time.sleep = lambda _: pauses.pop(0)()",
      "import config",
    );
    expect({ printed, places }).toEqual({ printed: "blue\ngreen\nb'\\xff'\n", places: ["5", "6"] });
  });
});
