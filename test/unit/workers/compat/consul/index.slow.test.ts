/** Blocking queries: an answer that has changed has another index, whatever it was computed from. */
import { describe, expect, it } from "vitest";
import { ConsulGateway } from "../../../../support/gateway/consul.ts";

const catalog = (Node: string, more: object = {}) => ({ Node, Address: "10.0.0.1", ...more });
const db = { Service: { Service: "db", ID: "db-1", Port: 5432 } };

const up = { Name: "up", ServiceID: "db-1", Status: "passing" };

/** Changes of nodes, services, checks and regions, one after the other. */
const changes: readonly (readonly [what: string, path: string, body?: object])[] = [
  ["a node", "/v1/catalog/register", catalog("n1", db)],
  ["its metadata", "/v1/catalog/register", catalog("n1", { NodeMeta: { rack: "2" } })],
  ["its check", "/v1/catalog/register", catalog("n1", { Check: { Name: "disk", Status: "critical" } })],
  ["a second node", "/v1/catalog/register", catalog("n2", { ...db, NodeMeta: { rack: "2" }, Check: up })],
  [
    "the region of a service",
    "/v1/catalog/register",
    catalog("n2", { Service: { Service: "db", ID: "db-1", Locality: { Region: "weur" } } }),
  ],
  ["the region of a node's service", "/v1/catalog/register", catalog("n3", { Service: { Service: "far" } })],
  [
    "that region again",
    "/v1/catalog/register",
    catalog("n3", { Service: { Service: "far", Locality: { Region: "weur" } } }),
  ],
  ["a node's metadata", "/v1/catalog/register", catalog("n2", { NodeMeta: { rack: "3" } })],
  ["a node that goes", "/v1/catalog/deregister", { Node: "n1" }],
];

const questions = [
  "catalog/services",
  "catalog/services?node-meta=rack:2",
  "catalog/services?filter=ServicePort==5432",
  "catalog/nodes?node-meta=rack:2",
  "catalog/node/n1",
  "catalog/service/db?near=n3",
  "catalog/service/db?node-meta=rack:2",
  "health/service/db?near=n3&passing",
  "health/checks/db?node-meta=rack:2",
  "health/node/n1",
  "health/state/any?node-meta=rack:2",
  "health/state/critical?near=n3",
];

describe("the index of", () => {
  it.each(questions)("%s changes with the answer, and wakes blocking queries", async (question) => {
    const consul = new ConsulGateway();
    const ask = async (more = "") => {
      const path = `/v1/${question}${more === "" ? "" : `${question.includes("?") ? "&" : "?"}${more}`}`;
      const { headers, text } = await consul.send("GET", path);
      return { index: Number(headers.get("x-consul-index")), text };
    };
    let told = 0;
    for (const [what, path, body] of changes) {
      const before = await ask();
      const waiting = ask(`index=${before.index}&wait=10s`);
      await consul.put(path, body);
      const after = await ask();
      if (after.text === before.text) continue;
      told += 1;
      expect([what, after.index > before.index]).toEqual([what, true]);
      expect((await waiting).text).toBe(after.text);
    }
    expect(told).toBeGreaterThan(0);
  });
});
