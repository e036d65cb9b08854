/** Reads the body of a registration as Consul's routes do, and generates random fields. */
import * as fc from "fast-check";
import { agentNode } from "../../../../../src/services/keys.ts";
import { regionName } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { Fields, parsed } from "../../../../../workers/compat/consul/json.ts";
import { serviceOf } from "../../../../../workers/compat/consul/services/register-body.ts";
import type { NewService } from "../../../../../workers/compat/consul/services/register-body.ts";

export const allowed = { allowPrivate: true, allowAddresses: true };
const around = {
  allowed,
  node: agentNode,
  region: regionName("weur"),
  address: "192.0.2.1",
};
export const fields = (value: unknown): Fields => new Fields(parsed(utf8(JSON.stringify(value))));
export const service = (value: unknown): NewService => serviceOf(fields(value), "Name", around);

export const ofCheck = [
  "TTL",
  "HTTP",
  "TCP",
  "Interval",
  "Timeout",
  "Status",
  "CheckID",
  "AliasService",
  "Header",
  "Args",
];
const values = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.constantFrom<unknown>(
      "web",
      "10s",
      "-1s",
      "http://192.0.2.1/",
      "h:80",
      "passing",
      "",
      null,
      0,
      80,
      -1,
      1e9,
      [],
      {},
    ),
  },
  { weight: 1, arbitrary: fc.jsonValue() },
);
export const one = (fields: readonly string[]) => fc.dictionary(fc.constantFrom(...fields), values, { maxKeys: 6 });
