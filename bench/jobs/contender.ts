/** What `npm run bench:jobs` needs from a job queue. Each call resolves when the server has acknowledged it. */
export interface Contender {
  readonly name: string;
  /** The server's first process, for its processor time. */
  readonly pid: number;
  open(queue: string, clients: number): Promise<OpenQueue>;
}

export interface OpenQueue {
  enqueue(jobs: number): Promise<unknown>;
  /** @returns a function that completes the claimed jobs. @throws if there are fewer. */
  claim(client: number, jobs: number): Promise<() => Promise<unknown>>;
  /** Starts the library's own worker for each client. @returns a function that lets them finish. */
  work(concurrency: number, started: () => void): () => Promise<unknown>;
  /** The jobs that wait or run. */
  unfinished(): Promise<number>;
  close(): Promise<unknown>;
}

/** The data of every job. */
export const data = { source: "in/0123456789.mp4", preset: "fast" };

export const times = <One>(count: number, make: (at: number) => One): One[] =>
  Array.from({ length: count }, (_, at) => make(at));
