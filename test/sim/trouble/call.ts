/** What the table must know of a call. `calls.ts` lists the calls, and `cell.ts` runs one. */
import type { Synod } from "../../../src/client/index.ts";
import type { Pipeline, PipelineOptions } from "../../../src/client/pipeline.ts";

/** The current library, or that of a release. */
export interface Library {
  readonly Synod: typeof Synod;
  readonly Pipeline: typeof Pipeline;
}

interface Options {
  readonly signal?: AbortSignal;
}

/** What the program of one cell can use. */
export interface Scene {
  readonly synod: Synod;
  /** A name that no other cell uses, for a key, a lock, a service or a queue. */
  readonly name: string;
  /** Aborts if the cell's ending is a signal. It is for calls that get their signal before the fault. */
  readonly options: Options;
  /** The endings `close` and `dispose` also close this pipeline. */
  readonly pipeline: (options?: Partial<PipelineOptions>) => Pipeline;
  /** Runs another program, which then dies. What that program holds stays until its ttl ends. */
  readonly elsewhere: (main: (synod: Synod) => Promise<unknown>) => Promise<unknown>;
  readonly sleep: (ms: number) => Promise<void>;
}

/**
 * Asks Synod whether the program has left something behind that hinders or misleads others.
 * @param responses what Synod has sent to the program since the fault began.
 */
export type Probe = (observer: Synod, name: string, responses: readonly string[]) => Promise<boolean>;

export interface Traits {
  /** By default true. */
  readonly takesSignal?: boolean;
  /** The client's `timeout`, in seconds. */
  readonly timeout?: number;
  readonly isHeld?: Probe;
}

export interface Call extends Traits {
  /** The method, such as `synod.lock`. A comma and the circumstances may follow. */
  readonly title: string;
  /** Runs on a healthy line. @returns the function that makes the call, which runs when the fault has begun. */
  readonly prepare: (scene: Scene) => Promise<() => unknown>;
}

/** A result that the cell shows. For any other result, the cell says `ok`. */
export class Shown {
  readonly text: string;

  constructor(result: unknown) {
    this.text = String(result);
  }
}

type Use<Subject> = (subject: Subject, options: Options, name: string, scene: Scene) => unknown;

/** @param make creates the object whose methods are called. @param uses the calls by their titles. */
export const callsOn = <Subject>(
  make: (scene: Scene) => Subject | Promise<Subject>,
  uses: Readonly<Record<string, Use<Subject>>>,
  traits: Traits = {},
): readonly Call[] =>
  Object.entries(uses).map(([title, use]) => ({
    ...traits,
    title,
    prepare: async (scene) => {
      const subject = await make(scene);
      return () => use(subject, scene.options, scene.name, scene);
    },
  }));
