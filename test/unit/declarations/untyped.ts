/** A deliberate mistake, which `any.test.ts` must find. */
type Parsed = ReturnType<typeof JSON.parse>;

export interface Untyped {
  readonly field?: Parsed;
  readonly typed: unknown;
  method(options: Partial<{ nested: Record<string, Parsed> }>): Promise<Parsed>;
}
