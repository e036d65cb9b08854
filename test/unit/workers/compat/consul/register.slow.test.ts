/** Random bodies of Consul's registrations. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decodeInstance, encodeInstance } from "../../../../../src/services/records.ts";
import { ConsulError } from "../../../../../workers/compat/consul/errors.ts";
import type { NewService } from "../../../../../workers/compat/consul/services/register-body.ts";
import { service, ofCheck, one } from "./registration.ts";

describe("what a client sends", () => {
  const names = [
    "Name",
    "ID",
    "Tags",
    "Address",
    "Port",
    "Meta",
    "Weights",
    "Check",
    "Checks",
    "TaggedAddresses",
    "Kind",
  ];
  const body = fc
    .tuple(one(names), fc.option(one(ofCheck)), fc.array(one(ofCheck), { maxLength: 3 }))
    .map(([own, Check, Checks]) => ({
      Name: "web",
      ...(Check === null ? {} : { Check }),
      ...(Checks.length === 0 ? {} : { Checks }),
      ...own,
    }));

  it("is a registration that can be stored, or a 400", async () => {
    let stored = 0;
    await fc.assert(
      fc.property(body, (sent) => {
        let read: NewService;
        try {
          read = service(sent);
        } catch (error) {
          expect(error).toBeInstanceOf(ConsulError);
          expect(error).toMatchObject({ status: 400 });
          return;
        }
        const record = { ...read.record, checks: read.checks.map(({ definition }) => definition) };
        expect(decodeInstance(encodeInstance(record))).toEqual(record);
        stored += 1;
      }),
      { numRuns: 2000 },
    );
    expect(stored).toBeGreaterThan(0);
  });
});
