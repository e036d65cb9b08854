/** Runs the real clients of Consul and DNS that the gate leaves out. */
import { describe } from "vitest";
import { isInGate, testClients } from "./services/short-form.ts";

describe("services", () => {
  testClients((client) => !isInGate(client));
});
