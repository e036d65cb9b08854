/** The encodings of released commands, and the semantics of the batches in which stored logs have them. */
import { expect, it } from "vitest";
import { decodeBatch } from "../../../../src/store/commands/batch-codec.ts";
import { decodeCommand, encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import { codecOf, variantCodec } from "../../../../src/store/shared/variants.ts";
import { oldestPeerSemantics, SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import { Driver } from "../../../support/store/driver.ts";
import { newestOperation } from "../../../support/store/newest-operation.ts";

const put = '["p","ka","t1",-1,0,0]';
const job = `"${"0".repeat(20)}"`;

it.each([
  [1, put],
  [1, '["p","ka","t1",7,["L",1000,"g",["k"]],1,["M",1]]'],
  [1, '["d","ka",-3]'],
  [1, '["g","L",1000]'],
  [1, '["n","L",["k"]]'],
  [1, '["r","L"]'],
  [2, '["r","L",5]'],
  [1, '["e","L",1,[50,3,2]]'],
  [2, '["e","jobs/q/1",1]'],
  [2, '["e","L",1,0,["t1","ka"]]'],
  [2, '["e","L",1,0,0,5]'],
  [1, '["c",4]'],
  [1, '["q","la","t1",["L",1000]]'],
  [1, `${put},["la",3]`],
  [2, `${put},["ja",3,1]`],
  [2, `${put},null,1`],
  [2, `["a",[${put}],[["d","kb",-1]]]`],
  [2, '["j",["a","q",[["1",null,"",0,0,0]]]]'],
  [2, '["j",["c","q",1,"w",null]]'],
  [2, `["j",["r",[["q",${job},2,"d",null]]]]`],
  [2, `["j",["x","q",${job}]]`],
  [2, `["j",["y","q",${job}]]`],
  [2, '["j",["w","s","flow","1",null,"",0]]'],
  [2, `["j",["w","e","flow",${job},"go","1"]]`],
  [2, `["j",["w","x","flow",${job}]]`],
  [2, `["j",["w","y","flow",${job},"step"]]`],
  [2, '["j",["w","w"]]'],
  [2, '["j",["s","x","daily"]]'],
  [2, '["j",["s","f","daily",2,[5],5,null]]'],
])("[L10] semantics %i: %s", (semantics, rest) => {
  const text = `["id",9,0,0,${rest}]`;
  const command = decodeCommand(text);
  if ("type" in command) throw new Error(command.reason);
  expect(encodeCommand(command)).toBe(text);
  expect(decodeBatch(`[${semantics},1,[${text}]]`)).toEqual({ semantics, stamp: 1, commands: [command] });
});

it("[L10] a page of a restore with a record of 0.17.0 is refused in a batch of 0.16.0", () => {
  const command = encodeCommand(new Driver().command(newestOperation));
  const decoded = [oldestPeerSemantics, SEMANTICS].map((semantics) => decodeBatch(`[${semantics},1,[${command}]]`));
  expect(decoded).toMatchObject([{ reason: "an operation is newer than its batch" }, { semantics: SEMANTICS }]);
});

it("[W1] a table that gives two variants the same tag is refused when it is loaded", () => {
  const table = { a: variantCodec("a", "x", {}), b: variantCodec("b", "x", {}) };
  expect(() => codecOf<{ readonly type: "a" } | { readonly type: "b" }, null>(table, null)).toThrow("own tag");
});
