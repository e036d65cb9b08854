/** The result of one check of the last release. */
export interface Result {
  readonly name: string;
  /** Empty if the check has passed. */
  readonly errors: readonly string[];
}

/** Turns a failure of the check into its result. The error of a child process lacks its standard output, so that is added. */
export const resultOf = async (name: string, check: () => Promise<unknown>): Promise<Result> =>
  check().then(
    () => ({ name, errors: [] }),
    (error: unknown) => ({ name, errors: [`${String(error)}${(error as { readonly stdout?: string }).stdout ?? ""}`] }),
  );
