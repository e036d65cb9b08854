/** The package's declarations are one file, in which a module's own type could hide a global one from the others. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { bundled } from "../../../scripts/package/declarations.ts";

const transport = [
  "export interface Request {}",
  "export type Send = (request: Request) => void;",
  "export type Timeout = number;",
];

function bundleWithTransport(declaration: string): string {
  const directory = mkdtempSync(join(tmpdir(), "synod-declarations-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "transport.d.ts"), transport.join("\n"));
  writeFileSync(join(directory, "index.d.ts"), `import type { Send, Timeout } from "./transport.ts";\n${declaration}`);
  return bundled(join(directory, "index.d.ts"));
}

it("a use of a global type does not bring in a module's type of that name", () => {
  const text = bundleWithTransport("export type Call = [Request, Timeout];");
  expect(text).toContain("type Timeout");
  expect(text).not.toContain("interface Request");
});

it("each type that an export names is exported too", () => {
  expect(bundleWithTransport("export type Call = Send;")).toContain("export { type Call, type Send, type Request };");
});

it("the build refuses a declaration that hides a global type in use", () => {
  expect(() => bundleWithTransport("export type Call = [Request, Send];")).toThrow("hide the global Request");
});

it.each(["Call = [globalThis.Request, Send]", "Call<Request> = [Request, Send]"])("%s hides nothing", (type) => {
  expect(bundleWithTransport(`export type ${type};`)).toContain("interface Request");
});
