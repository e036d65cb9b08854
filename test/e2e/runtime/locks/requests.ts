/** The requests for one lock, for runtime tests. */
import { expect } from "vitest";
import { get, jsonIn, postJson, send, until } from "../../../runtime/api.ts";

export const lock = (ns: string): string => `${ns}/locks/deploy`;

export async function taken(response: Response): Promise<number> {
  expect(response.status).toBe(201);
  return Number((await jsonIn(response))["token"]);
}

export const take = async (ns: string, body: object = { ttl: 60 }): Promise<number> =>
  taken(await postJson(lock(ns), body));
export const release = async (ns: string, token: number): Promise<Response> => send("DELETE", `${lock(ns)}/${token}`);

interface Shown {
  readonly holder: { readonly token: number; readonly owner: string | null } | null;
  readonly waiting: readonly { readonly token: number; readonly owner: string | null }[];
}
export const shown = async (ns: string): Promise<Shown> => (await get(lock(ns))).json();

export const untilWaiting = async (ns: string, count: number): Promise<Shown> =>
  until(`${count} wait`, async () => {
    const now = await shown(ns);
    return now.waiting.length === count ? now : null;
  });
