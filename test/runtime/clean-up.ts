/** After each file: deletes all objects. Otherwise their checks, leases and alarms would run beside all later files. */
import { reset } from "cloudflare:test";
import { afterAll } from "vitest";

afterAll(async () => reset());
