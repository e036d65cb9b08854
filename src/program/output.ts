/**
 * Output of long-running programs. The reader of standard output and standard error may end or stop reading. Neither
 * may end or block the program, so all long-running commands and launchers print through here. A terminal gets
 * invisible characters escaped. A pipe or a file gets the exact bytes.
 */
import { visibleLines } from "../support/text/visible.ts";

/** How many characters of log lines may wait for the reader. Further lines are dropped and only counted. */
const maxWaitingCharacters = 64 * 1024;

/** How long a program waits for the reader before it ends, in ms. */
const flushMs = 1_000;

interface Stream {
  readonly isTTY?: boolean;
  readonly writableLength: number;
  write(text: string | Uint8Array, done?: (error?: Error | null) => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
}

/** A stored value or an error must not move the cursor of a terminal, or reverse or hide its text. */
function shownOn({ isTTY }: Stream, text: string | Uint8Array): string | Uint8Array {
  if (isTTY !== true) return text;
  return visibleLines(typeof text === "string" ? text : new TextDecoder("utf-8", { ignoreBOM: true }).decode(text));
}

/** After these errors nobody reads the output any more. Others can pass, as when a full disk has room again. */
const isReaderGone = (error: NodeJS.ErrnoException | undefined): boolean =>
  error?.code === "EPIPE" || error?.code === "EIO";

class Output {
  readonly #stream: Stream;
  readonly #closing = new AbortController();
  #dropped = 0;
  /** The log lines whose write has failed, and that no later line has reported. */
  #lost = 0;

  constructor(stream: Stream) {
    this.#stream = stream;
    // A write error is not logged here, because the reader may be gone. `outputFailure` reports real failures.
    stream.on("error", (error) => this.#closing.abort(error));
    stopBlocking(stream);
  }

  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** Prints text that other programs or people wait for. Never dropped. */
  print(text: string | Uint8Array, done?: (error?: Error | null) => void): void {
    if (!isReaderGone(this.closed.reason as NodeJS.ErrnoException | undefined)) this.#stream.write(text, done);
  }

  /** Prints a log line. The line is dropped if too much output is still unread. */
  log(line: string): void {
    if (this.#stream.writableLength > maxWaitingCharacters) {
      this.#dropped += 1;
      return;
    }
    if (this.#dropped > 0)
      this.print(`synod: ${this.#dropped} log lines were dropped, because the output was not read\n`);
    this.#dropped = 0;

    // A full disk may have cut the last line short, so the notice begins with a line break (G57).
    const lost = this.#lost;
    const notice = lost === 0 ? "" : `\nsynod: ${lost} log lines were lost, because the output could not be written\n`;
    this.#lost = 0;
    this.print(shownOn(this.#stream, `${notice}${line}\n`), (error) => {
      if (error) this.#lost += lost + 1;
    });
  }
}

/** Makes writes non-blocking. Node otherwise blocks on a terminal, and a paused terminal (Ctrl-S) accepts no writes. */
function stopBlocking(stream: Stream): void {
  const { _handle: handle } = stream as { readonly _handle?: { readonly setBlocking?: (blocks: boolean) => unknown } };
  handle?.setBlocking?.(false);
}

let outputs: { readonly standard: Output; readonly errors: Output } | null = null;
const opened = () => (outputs ??= { standard: new Output(process.stdout), errors: new Output(process.stderr) });

export const print = (text: string | Uint8Array): void => opened().standard.print(shownOn(process.stdout, text));
/** Escapes nothing, because it prints colours, progress, and the output of child programs. */
export const printErrors = (text: string | Uint8Array): void => opened().errors.print(text);
export const log = (line: string): void => opened().errors.log(line);

/** Prints, and waits until the text is written. @returns false if it cannot be written, as after `| head -1`. */
export async function deliver(text: string): Promise<boolean> {
  if (opened().standard.closed.aborted) return false;
  return new Promise((resolve) => {
    process.stdout.write(shownOn(process.stdout, text), (error) => resolve(error === null || error === undefined));
  });
}

/** Why standard output could not be written, such as a full disk. A reader that has ended is no failure. */
export function outputFailure(): string | undefined {
  const error = outputs?.standard.closed.reason as NodeJS.ErrnoException | undefined;
  return isReaderGone(error) ? undefined : error?.message;
}

/** Ends the program after `flushMs`, even if its output was not read. */
export function endSoon(): void {
  setTimeout(() => process.exit(), flushMs).unref();
}
