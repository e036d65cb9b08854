/** `isWellFormed` and `toWellFormed` of strings for the client library. Firefox has these methods only since 119. */

const loneSurrogates = /\p{Surrogate}/gu;

/** The platform's method is several times faster on long values. */
export const isWellFormed = (text: string): boolean =>
  (text as { isWellFormed?(): boolean }).isWellFormed?.() ?? text.search(loneSurrogates) < 0;

export const toWellFormed = (text: string): string => text.replace(loneSurrogates, "\ufffd");
