/**
 * Passes what well-known packages return to the library: as data, as a handler's result, and as the result of `once`.
 * What JSON stores without loss is accepted. Anything else is refused, and the error names its field.
 */
/// <reference lib="esnext.temporal" />
import axios from "axios";
import Big from "big.js";
import { Binary, Decimal128, Long, ObjectId, UUID } from "bson";
import dayjs from "dayjs";
import { Decimal } from "decimal.js";
import { List, Map as ImmutableMap, Set as ImmutableSet } from "immutable";
import lodash from "lodash";
import { DateTime, Duration, Interval } from "luxon";
import moment from "moment";
import mongoose from "mongoose";
import { json, Synod } from "synod";
import { afterAll, describe, expect, it, vi } from "vitest";
import * as yup from "yup";
import { z } from "zod";
import { orm, pglite, pool, sequelize, User, users } from "./databases.ts";

const url = process.env["SYNOD_URL"] ?? "";
const synod = new Synod(url, { namespace: "values", timeout: 120 });
afterAll(() => synod.close());

const Order = mongoose.model(
  "Order",
  new mongoose.Schema({ items: [{ sku: String }], total: mongoose.Schema.Types.Decimal128, notes: Map }),
);
const order = () => new Order({ items: [{ sku: "a" }], total: "9.90", notes: { gift: "yes" } });
const person = z.object({ name: z.string(), born: z.coerce.date() });
const noon = DateTime.utc(2020, 1, 1, 12);

/** @param content a part of the stored JSON, which shows that the content has arrived. */
type Whole = readonly [title: string, make: () => unknown, content: string];

const whole: readonly Whole[] = [
  ["pg: a query", async () => pool.query("SELECT *, 9.90 AS price, 'ab'::bytea FROM users"), '"name":"Ada"'],
  ["pg: no rows", async () => pool.query("UPDATE users SET name = '' WHERE false"), '"rowCount":0'],
  ["pg: two statements", async () => pool.query("SELECT 1 AS a; SELECT 2 AS b"), '"b":2'],
  ["pg: intervals", async () => (await pool.query("SELECT interval '0' AS a, interval '1 day' AS b")).rows, '"days":1'],
  ["PGlite: a query", async () => pglite.query("SELECT * FROM users"), '"name":"Ada"'],
  ["Drizzle: rows", async () => orm.select().from(users), '"born":"1815-12-10T'],
  ["Drizzle: an insert", async () => orm.insert(users).values({ name: "Bob" }), '"command":"INSERT"'],
  ["Sequelize: models", async () => User.findAndCountAll(), '"name":"Ada"'],
  ["Sequelize: a raw query", async () => sequelize.query("SELECT name FROM users"), '"name":"Ada"'],
  ["Mongoose: a document", order, '"gift":"yes"'],
  ["Mongoose: an array of subdocuments", () => order().items, '"sku":"a"'],
  [
    "BSON: its types",
    () => [new ObjectId(), new UUID(), Long.fromNumber(5), new Binary([1]), Decimal128.fromString("9.90")],
    '"9.90"',
  ],
  ["Zod: a success", () => person.safeParse({ name: "Ada", born: 0 }), '"born":"1970-01-01T'],
  ["Zod: a failure", () => person.safeParse({ born: 0 }), "invalid_type"],
  [
    "Yup: a failure",
    async () =>
      yup
        .string()
        .required()
        .validate("")
        .catch((error: unknown) => ({ error })),
    "required",
  ],
  ["Luxon", () => [noon, Duration.fromMillis(0), Interval.after(noon, { days: 1 })], "2020-01-02T12"],
  ["Day.js", () => dayjs(0), "1970-01-01T"],
  ["Moment", () => [moment(0), moment.duration(5, "days")], "P5D"],
  ["Temporal", () => [Temporal.PlainDate.from("2020-01-01"), Temporal.Duration.from("P5D")], "P5D"],
  ["decimal.js", () => ({ price: new Decimal("0.1").plus("0.2") }), '"0.3"'],
  ["big.js", () => ({ price: new Big("0.1").plus("0.2") }), '"0.3"'],
  ["Immutable.js", () => ImmutableMap({ roles: ImmutableSet(["admin"]), tags: List() }), '["admin"]'],
  ["lodash: a chain", () => lodash([1, 2]).map((one) => one * 2), "[2,4]"],
  ["Axios: headers", async () => (await axios.get(`${url}/health`, { proxy: false })).headers, "application/json"],
  ["Synod: a decision", async () => synod.decide("order", "shipped"), '"value":"shipped"'],
  [
    "Synod: a run",
    async () => {
      await synod.workflow("sale").put({ pay: { queue: "pay" } });
      return synod.workflow("sale").start(null);
    },
    '{"id":"sale:',
  ],
];

/** @param field its path below the value. */
type Lossy = readonly [title: string, make: () => unknown, what: string, field: string];

const lossy: readonly Lossy[] = [
  ["pg: NaN", async () => pool.query("SELECT 'NaN'::float AS mean"), "NaN", ".rows[0].mean"],
  ["PGlite: bytes", async () => pglite.query("SELECT 'ab'::bytea AS file"), "bytes", ".rows[0].file"],
  ["PGlite: a large integer", async () => pglite.query("SELECT 9007199254740993 AS id"), "a BigInt", ".rows[0].id"],
  ["Drizzle: a query without await", () => ({ rows: orm.select().from(users) }), "a Promise", ".rows"],
  ["Mongoose: a Map of toObject", () => order().toObject(), "a Map", ".notes"],
  ["Zod: a Set", () => z.object({ ids: z.set(z.number()) }).parse({ ids: new Set([1]) }), "a Set", ".ids"],
  ["Luxon: an invalid date", () => ({ at: DateTime.fromISO("soon") }), "an invalid Date", ".at"],
  ["Day.js: an invalid date", () => ({ at: dayjs("soon") }), "an invalid Date", ".at"],
  ["Moment: an invalid date", () => ({ at: moment.invalid() }), "an invalid Date", ".at"],
  [
    "Axios: a whole response",
    async () => axios.get(`${url}/health`, { proxy: false }),
    "a function",
    ".config.transformRequest[0]",
  ],
];

let count = 0;
const newName = (): string => `case-${(count += 1)}`;

/** @returns the job once its handler has run, and the errors that the worker has reported. */
async function handled(value: unknown): Promise<{ readonly job: object; readonly errors: readonly unknown[] }> {
  const queue = newName();
  const errors: unknown[] = [];
  const worker = synod.work(queue, { onError: (error) => errors.push(error) }, () => value);
  const job = await synod.job((await synod.enqueue(queue, null)).id, { wait: 60 });
  await worker.stop();
  return { job, errors };
}

describe.each(whole)("%s", (_, make, content) => {
  it("is stored as data, as a handler's result, and as the result of once", async () => {
    const value = await make();
    const stored: unknown = JSON.parse(JSON.stringify(value));
    expect(json(value)).toContain(content);

    expect((await synod.job((await synod.enqueue("data", value)).id)).data).toEqual(stored);
    expect(await handled(value)).toEqual({ job: expect.objectContaining({ result: stored }) as object, errors: [] });
    const [key, work] = [newName(), vi.fn<() => unknown>(() => value)];
    for (const _caller of [1, 2]) expect(await synod.once(key, { ttl: 600 }, work)).toEqual(stored);
    expect(work).toHaveBeenCalledOnce();
  });
});

describe.each(lossy)("%s", (_, make, what, field) => {
  const naming = (code: string, root: string): object => ({
    code,
    message: expect.stringContaining(`JSON cannot hold ${what} in "${root}${field}"`) as string,
  });

  it("is refused or reported, with its field", async () => {
    const value = await make();
    await expect(synod.enqueue("data", value)).rejects.toMatchObject(naming("invalid-argument", "data"));
    expect(await handled(value)).toMatchObject({ job: { state: "done" }, errors: [naming("invalid-value", "result")] });
    await expect(synod.once(newName(), { ttl: 600 }, () => value)).rejects.toMatchObject(
      naming("invalid-value", "result"),
    );
  });
});

it.each(["clone", "cloneDeep"] as const)("lodash's %s copies a decision, an entry and a leader", async (method) => {
  const copy = <Result>(result: Result): Result => lodash[method](result);
  await synod.put("colour", "blue");
  await using _seat = await synod.stand("painter", { value: "blue" });
  const results = [
    await synod.decide("colour", "blue"),
    await synod.get("colour"),
    (await synod.electionInfo("painter")).leader,
  ];
  expect(results.map((one) => copy(one)?.text())).toEqual(["blue", "blue", "blue"]);
  expect(copy(results[0])).toMatchObject({ value: "blue" });
  for (const one of results.slice(1))
    expect((): unknown => Reflect.get(Object(one) as object, "value")).toThrow("has no field value");
});
