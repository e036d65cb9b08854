/** Sends all recorded requests to a running Synod and gathers the answers. */
import { randomBytes } from "node:crypto";
import { Busy, Client, type Answer } from "./client.ts";
import type { Json } from "./json.ts";
import { groupsInNamespace, groupsWithoutNamespace, type Requests } from "./requests/all.ts";

/** How often a group of requests starts again in a fresh namespace, on a machine that is too busy. */
const attempts = 5;

/** The number of concurrent groups. They mostly wait. */
const atOnce = 4;

type Group = readonly [name: string, requests: Requests];

/** The answers by request. */
type Answers = ReadonlyMap<string, Answer>;

/** Sends everything that is recorded of the API, or one group. @returns the answers by `group: request`. */
export async function playAll(url: string, group?: string): Promise<ReadonlyMap<string, Json>> {
  const isChosen = ([name]: Group): boolean => (group ?? name) === name;
  const own = await play(url, Object.entries(groupsInNamespace).filter(isChosen), true);
  const others = await play(url, Object.entries(groupsWithoutNamespace).filter(isChosen), false);
  return new Map([...own, ...others].map(([name, { status, headers, body }]) => [name, { status, headers, body }]));
}

/** @param prefixed whether each group has a namespace of its own. */
async function play(url: string, groups: readonly Group[], prefixed: boolean): Promise<Answers> {
  const left = [...groups];
  const answers = new Map<string, Answer>();
  const worker = async (): Promise<void> => {
    for (let next = left.shift(); next !== undefined; next = left.shift()) {
      const [group, requests] = next;
      const answered = prefixed ? await playGroup(url, requests) : await playOnce(new Client(url, "", false), requests);
      for (const [name, answer] of answered) answers.set(`${group}: ${name}`, answer);
    }
  };
  // Groups without a namespace of their own would see each other's API tokens.
  await Promise.all(Array.from({ length: prefixed ? atOnce : 1 }, worker));
  return answers;
}

async function playGroup(url: string, requests: Requests): Promise<Answers> {
  for (let attempt = 1; ; attempt += 1) {
    const namespace = `released-${randomBytes(6).toString("hex")}`;
    const isLast = attempt === attempts;
    try {
      return await playOnce(new Client(url, `/ns/${namespace}`, !isLast), requests);
    } catch (error) {
      if (!(error instanceof Busy) || isLast) throw error;
    }
  }
}

async function playOnce(client: Client, requests: Requests): Promise<Answers> {
  await requests(client);
  return client.answers;
}
