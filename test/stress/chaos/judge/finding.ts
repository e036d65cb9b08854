/** The result of one check: the number of checked answers, and the violations. */
export interface Finding {
  /** The guarantee, with its SPEC rule if it has one. */
  readonly check: string;
  readonly verdict: "holds" | "violated" | "undecided";
  /** The number of checked answers. With none, the check proves nothing. */
  readonly judged: number;
  /** The first few violations. */
  readonly complaints: readonly string[];
}

const shownComplaints = 5;

export const finding = (check: string, judged: number, complaints: readonly string[]): Finding => ({
  check,
  verdict: complaints.length === 0 ? "holds" : "violated",
  judged,
  complaints: [
    ...complaints.slice(0, shownComplaints),
    ...(complaints.length > shownComplaints ? [`and ${complaints.length - shownComplaints} more`] : []),
  ],
});
