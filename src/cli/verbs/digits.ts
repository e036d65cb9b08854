/**
 * Preserves long numbers in the data of jobs, which the client library would round to doubles. Inside the command, each
 * long number is held as a string that starts with a random prefix, `mark`. It becomes a number again in requests and
 * in output.
 */
import { randomUUID } from "node:crypto";
import type { Fetch } from "../../client/index.ts";
import { replaceLongNumbers } from "../../support/json/json-numbers.ts";

const mark = randomUUID();
const markedNumber = new RegExp(`"${mark}([^"]+)"`, "g");

/** Replaces each long number with a marked string. @param json must be valid JSON. */
export const withMarks = (json: string): string => replaceLongNumbers(json, (number) => `"${mark}${number}"`);

export const withoutMarks = (json: string): string => json.replaceAll(markedNumber, "$1");

const jobRoute = /\/(queues|jobs|attempts|workflows|runs|schedules)\b/;

export const fetchWithDigits: Fetch = async (url, init) => {
  if (!jobRoute.test(url)) return fetch(url, init);
  const response = await fetch(url, typeof init.body === "string" ? { ...init, body: withoutMarks(init.body) } : init);
  if (response.body === null || response.headers.get("content-type")?.startsWith("application/json") !== true)
    return response;
  const marked = new Response(withMarks(await response.text()), response);
  // Error messages name a redirect, which the constructor does not copy.
  return Object.defineProperties(marked, { redirected: { value: response.redirected }, url: { value: response.url } });
};
