/** The text that a reader gets in place of the credentials of a check or a push URL (SPEC Z28). Pure. */

export const hidden = "<hidden>";

/** Hides the query string, which often holds a secret. */
export const maskedUrl = (url: string): string => url.replace(/\?.+/, `?${hidden}`);

/** The parts of a check that can be hidden. Other kinds of checks have none of them. */
interface Target {
  readonly kind: string;
  readonly url?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly args?: readonly string[];
}

/** True if a check contains the placeholder for its credentials. Such a check must be neither stored nor run. */
export const hasHiddenValue = ({ url = "", headers = {}, body, args = [] }: Target): boolean =>
  url.endsWith(`?${hidden}`) || [...Object.values(headers), body, args[0]].includes(hidden);
