import { times } from "../run.ts";

/** What `npm run bench -- jobs` needs from a job queue. Each call resolves when the server has acknowledged it. */
export interface Contender {
  /** Opens the one queue that all measurements use. */
  open(clients: number): Promise<OpenQueue>;
}

export interface OpenQueue {
  enqueue(jobs: number): Promise<unknown>;
  /** Starts the library's own worker for each client. @returns a function that lets them finish. */
  work(concurrency: number, started: () => void): () => Promise<unknown>;
  /** The jobs that wait or run. */
  unfinished(): Promise<number>;
  close(): Promise<unknown>;
}

export const queueName = "bench";

/** The data of every job: 300 bytes of JSON. */
export const data = { source: "in/0123456789.mp4", preset: "fast", note: "x".repeat(244) };

/** Makes `calls` calls, of which `clients` are open at a time. */
export async function byClients(
  clients: number,
  calls: number,
  call: (client: number, at: number) => Promise<unknown>,
): Promise<void> {
  await Promise.all(
    times(clients, async (client) => {
      for (let at = client; at < calls; at += clients) await call(client, at);
    }),
  );
}
