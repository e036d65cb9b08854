/** After each file: deletes all objects. Otherwise their checks, leases and alarms would run beside all later files. */
import { reset } from "cloudflare:test";
import { afterAll } from "vitest";
import { failOnRestarts } from "./restarts.ts";

afterAll(async () => reset());
// Hooks run in reverse order, so this check ends before the objects lose their storage.
failOnRestarts();
