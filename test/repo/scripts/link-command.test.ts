/** The command `synod` in a clone's `node_modules/.bin`. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { linkCommand } from "../../../scripts/package/link-command.ts";

const program = "#!/usr/bin/env node\nconsole.log(process.argv[2]);\n";

it.each(["linux", "win32"] as const)("a second build, on %s, leaves a command that can move", (platform) => {
  const scratch = mkdtempSync(join(tmpdir(), "synod-link-"));
  onTestFinished(() => rmSync(scratch, { recursive: true }));
  const [clone, moved] = [join(scratch, "clone"), join(scratch, "my clone")];
  mkdirSync(join(clone, "dist"), { recursive: true });
  writeFileSync(join(clone, "dist/synod.js"), program, { mode: 0o755 });
  linkCommand(clone);
  const spy = vi.spyOn(process, "platform", "get").mockReturnValue(platform);
  try {
    linkCommand(clone);
  } finally {
    spy.mockRestore();
  }
  renameSync(clone, moved);
  expect(readFileSync(join(moved, "dist/synod.js"), "utf8")).toBe(program);
  // Git Bash runs a script by its first line, without a mode.
  const interpreter = platform === "win32" ? "sh" : "env";
  expect(String(execFileSync(interpreter, [join(moved, "node_modules/.bin/synod"), "a b"]))).toBe("a b\n");
});
