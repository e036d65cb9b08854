/** The three main jobs with the command `synod`, against an empty namespace. */
import assert from "node:assert/strict";

/** @param runSynod runs the command with these arguments and this standard input, and returns its output. */
export function doMainJobs(runSynod: (args: readonly string[], input: string) => string): void {
  const synod = (line: string, input = ""): string => runSynod([...line.split(" "), "--timeout", "120"], input);
  assert.equal(synod("decide winner ada"), "ada\n");
  assert.equal(synod("decide winner bob"), "ada\n");
  synod("instance put web web-1", '{"address":"127.0.0.1","port":8080,"ttl":600}');
  assert.match(synod("services web"), /web-1/);
  assert.match(synod("time"), /"earliest":\d+/);
  console.log("a proposal, a lookup and the time work");
}
