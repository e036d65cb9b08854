/** The table of commands: what it refuses before a command runs, and what it offers to a shell. */
import { expect, it, onTestFinished, vi } from "vitest";
import { invoke } from "../../../src/cli/command.ts";
import { loadCommand, loadCommands } from "../../../src/cli/commands.ts";
import { completionsOf } from "../../../src/cli/completion.ts";

const commands = await loadCommands();

it.each([
  ["kv", "an argument is missing: synod kv get|put"],
  ["kv set a", "choose from get, put, delete, list"],
  ["kv delete a b", "the arguments are: synod kv delete"],
  ["kv get", "the arguments are: synod kv get KEY"],
  ["kv get a --ttl 5", "--ttl does not belong to synod kv get"],
  ["kv put a 1 --previous", "--previous does not belong to synod kv put"],
  ["kv put a 1 --ttl 1.5", "--ttl must be an integer from 1"],
  ["kv put a 1 --ttl 5 --lease 7", "exclude each other"],
  ["kv delete", "either a KEY or a --prefix"],
  ["kv delete a --prefix b", "either a KEY or a --prefix"],
  ["kv delete --prefix=", "--prefix is empty"],
  ["kv delete --prefix a --if absent", "--if is for one KEY"],
  ["kv list --limit 0", "--limit must be an integer from 1"],
  ["kv get a --consistency fast", "--consistency must be one of"],
  ["kv get a --consistency session", "belong together"],
  ["kv get a --consistency local --at-least 3", "belong together"],
  ["kv get a --at-least 3 --max-age 1", "--max-age is for --consistency local"],
  ["kv get a --revision 3 --max-age 1", "exclude each other"],
  ["watch a --initial --after 3", "--initial or --after, not both"],
  ["watch a --only change", "--only must be one of put, delete"],
  ["watch a --state=", "--state must not be empty"],
  ["locks break a me", "TOKEN must be an integer"],
  ["locks break a --consistency local", "does not belong"],
  ["services --watch", "--watch needs the NAME"],
  ["services --tags a", "--tags needs the NAME"],
  ["services a --meta zone", "--meta must be NAME=VALUE"],
  ["services a --meta zone=x,zone=y", "--meta has several values for zone"],
  ["instance report a b c fine", "STATUS must be one of"],
  ["decide a --must-win", "--must-win needs a VALUE"],
  ["decide a --nonce k", "--nonce needs a VALUE"],
  ["decide a b --idempotency-key a", "Unknown option '--idempotency-key'"],
  ["decide a b --nonce=", "must not be empty"],
  ["compact 0", "REVISION must be an integer from 1"],
  ["lock a ls -l", "write -- before the command"],
  ["lock a --", "an argument is missing: synod lock NAME -- COMMAND"],
  ["lock a --value b -- true", "Unknown option '--value'"],
  ["lock a --ttl 5m -- true", '--ttl must be a number without a unit, as 30, not "5m": durations are in seconds'],
  ["kv put a 1 --ttl 11d", "durations are in seconds"],
  ["lock a --ttl 5 --ttl 6s -- true", 'not "6s"'],
  ["watch a --exec=true", "write a space instead of ="],
  ["watch a --exec", "an argument is missing"],
  ["watch a --state package.json", "package.json is not a state file"],
  ["txn /dev/zero", "/dev/zero has more than the limit"],
  ["token create acme --ns acme", "as in --ns acme --may read,write --keys '*'"],
  ['queue set q {"push":"https://app.example"}', '{"push":{"url":'],
  ["ntp", "--from is needed"],
  ["ntp --from http://127.0.0.1:1 --listen x", "--listen must be"],
  ["ntp --from http://127.0.0.1:1 --regions a,,b", "--regions must be names"],
  ["receipts", "(see --help)"],
  ["receipts collect --from http://127.0.0.1:1 --rounds 0", "--rounds must be"],
])("synod %s is wrong usage", async (text, message) => {
  // Nothing is sent.
  vi.stubEnv("SYNOD_URL", "http://127.0.0.1:1");
  onTestFinished(() => void vi.unstubAllEnvs());
  const [name, ...args] = text.split(" ");
  const ran = commands.filter((one) => one.name === name).map(async (one) => invoke(one, args));
  await expect(Promise.all(ran)).rejects.toMatchObject({
    exitCode: 2,
    message: expect.stringContaining(message) as string,
  });
});

it.each([
  ["tx", ["txn"]],
  ["help lo", ["lock", "locks"]],
  ["kv ", ["get", "put", "delete", "list", "history", "add"]],
  ["kv --json p", ["put"]],
  ["kv put ", []],
  ["kv put a --if ", ["absent", "present"]],
  ["lock a --t", ["--ttl", "--timeout"]],
  ["lock a --ttl 5 --t", ["--timeout"]],
  ["lock a -- ls --t", []],
  ["nonsense ", []],
])("completes `synod %s`", (text, expected) => {
  const words = text.split(" ");
  expect(completionsOf(commands, words.slice(0, -1), words.at(-1) ?? "")).toEqual(expected);
});

it("says in the help of `synod ntp` what clients get without a majority", () => {
  expect(commands.find(({ name }) => name === "ntp")?.notes).toContain('the answers say "not synchronised"');
});

it("ends synod watch --exec with the code of a signal that does not end the process", async () => {
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  vi.spyOn(globalThis, "fetch").mockRejectedValue(new TypeError("no connection"));
  onTestFinished(() => void vi.restoreAllMocks());
  const args = ["a", "--url", "http://127.0.0.1:1", "--exec", "true"];
  const ran = commands.filter(({ name }) => name === "watch").map(async (one) => invoke(one, args));
  process.emit("SIGHUP", "SIGHUP");
  expect([await Promise.all(ran), kill.mock.calls]).toEqual([[129], [[process.pid, "SIGHUP"]]]);
});

it("loads each command by its own name, and none by the name of an object's property", async () => {
  expect(await Promise.all(commands.map(async ({ name }) => (await loadCommand(name))?.name))).toEqual(
    commands.map(({ name }) => name),
  );
  expect(new Set(commands.map(({ name }) => name)).size).toBe(commands.length);
  expect(await loadCommand("constructor")).toBeUndefined();
});
