/** The types of `document.js`, which `src/launcher/api-document.ts` generates from the routes. */

/** The text of `/openapi.json`. It is a string, because an object would slow the start of every isolate. */
export const openApiText: string;
