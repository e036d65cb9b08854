/** Sends one request to the server under test, and prints a request as a command. */
import { request as open } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";

export interface Request {
  readonly method: string;
  /** The path with the query. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /** The request may wait for a long time by design, so the driver leaves early. */
  readonly waits?: boolean;
}

export interface Reply {
  /** `left`: the driver left a waiting request. `broken`: the connection failed, or no reply came. */
  readonly ending: "complete" | "left" | "broken";
  /** 0 without a response. */
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

const waitingMs = 150;
/** Synod's own deadlines are much shorter, so even a busy machine responds in this time. */
const patienceMs = 120_000;

/**
 * @param others requests that were sent at the same time. The driver leaves a waiting request only after their replies, so
 * that a busy machine does not hide its error.
 */
export const send = async (
  url: string,
  { method, target, headers, body, waits = false }: Request,
  others: Promise<unknown> = Promise.resolve(),
): Promise<Reply> =>
  new Promise((resolve) => {
    let head = { status: 0, type: "" };
    let hasEnded = false;
    const chunks: Buffer[] = [];
    const end = (ending: Reply["ending"], text = Buffer.concat(chunks).toString()): void => {
      if (hasEnded) return;
      hasEnded = true;
      clearTimeout(timer);
      resolve({ ...head, ending, text });
      if (ending !== "complete") outgoing.destroy();
    };
    const timer = setTimeout(() => end("broken", "no reply"), patienceMs);
    // An error does not wait. Its body may be long, and says whether it is an expected one.
    const leave = (): void => (head.status < 400 ? end("left") : undefined);
    if (waits) void others.then(async () => sleep(waitingMs)).then(leave);

    // Node sends each character of a header as one byte.
    const inBytes = Object.entries(headers).map(
      ([name, text]) => [name, Buffer.from(text).toString("latin1")] as const,
    );
    const outgoing = open(
      url,
      { method, path: target, headers: Object.fromEntries(inBytes), maxHeaderSize: 2 ** 20 },
      (response) => {
        head = { status: response.statusCode ?? 0, type: response.headers["content-type"] ?? "" };
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("end", () => end("complete"));
        response.on("error", () => end("broken"));
        if (head.type !== "text/event-stream") return;
        // A stream of events has no end, so only its head is judged.
        end("complete");
        response.destroy();
      },
    );
    outgoing.on("error", (error) => end("broken", error.message));
    outgoing.end(body === undefined ? undefined : Buffer.from(body));
  });

const quoted = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** A body that is long or not printable is compressed, so that the command fits into a log. */
export function curlOf({ method, target, headers, body }: Request): string {
  const words = ["curl -g -X", method, `"$SYNOD_URL"${quoted(target)}`];
  for (const [name, text] of Object.entries(headers))
    words.push(
      "-H",
      name === "authorization"
        ? '"authorization: Bearer $SYNOD_TOKEN"'
        : quoted(text === "" ? `${name};` : `${name}: ${text}`),
    );
  if (body === undefined) return words.join(" ");
  if (/^\P{Cc}{0,4000}$/u.test(body)) return [...words, "--data-raw", quoted(body)].join(" ");

  return `echo ${gzipSync(body).toString("base64")} | base64 -d | gunzip | ${words.join(" ")} --data-binary @-`;
}
