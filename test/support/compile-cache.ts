/** Writes Node's cache of compiled modules after each test file. Node would write it at exit, but Vitest kills its workers. */
import { flushCompileCache } from "node:module";
import { afterAll } from "vitest";

afterAll(() => flushCompileCache());
