/** Patterns and time zones, with the changes of the clocks in 2027. */
import { expect, test } from "vitest";
import { cronFault, isZone } from "../../../src/jobs/cron.ts";
import { previewOf } from "../../../src/jobs/preview.ts";
import { Schedules } from "./driver.ts";

const [berlin, newYork] = ["Europe/Berlin", "America/New_York"];
const at = (text: string): number => Date.parse(`2027-${text}Z`);

test.each([
  ["30 2 * * *", berlin, "03-26T23:00", "03-27T01:30 03-28T01:00 03-29T00:30"],
  ["30 2 * * *", berlin, "10-29T22:00", "10-30T00:30 10-31T00:30 11-01T01:30"],
  ["30 2 * * *", newYork, "03-13T05:00", "03-13T07:30 03-14T07:00 03-15T06:30"],
  ["30 1 * * *", newYork, "11-06T04:00", "11-06T05:30 11-07T05:30 11-08T06:30"],
  ["30 2,14 * * *", berlin, "03-27T23:00", "03-28T01:00 03-28T12:30"],
  ["30 2,14 * * *", berlin, "10-30T22:00", "10-31T00:30 10-31T13:30"],
  ["0 2,3 * * *", berlin, "03-27T23:00", "03-28T01:00 03-29T00:00"],
  ["*/30 2 * * *", berlin, "03-27T23:00", "03-29T00:00"],
  ["@daily", "Asia/Beirut", "03-27T12:00", "03-27T22:00 03-28T21:00"],
  ["45 1 * * *", "Australia/Lord_Howe", "04-03T13:00", "04-03T14:45 04-04T15:15"],
])("[J8] %s in %s after %s starts jobs at %s, as its preview says", (cron, zone, from, times) => {
  const expected = times.split(" ").map((one) => `2027-${one}:00Z`);
  expect(previewOf(cron, zone, at(from), null, expected.length).next.map((one) => one.at)).toEqual(expected);
  const schedules = new Schedules().at(at(from)).put({ cron, zone });
  schedules.runUntil(Date.parse(expected.at(-1) ?? ""));
  expect(schedules.planned()).toEqual(expected);
});

test.each([
  [berlin, "03-28", 46],
  [berlin, "10-31", 50],
  [newYork, "03-14", 46],
  [newYork, "11-07", 50],
])("every 30 minutes in %s on %s is %d times", (zone, date, count) => {
  const { next, warning } = previewOf("*/30 * * * *", zone, at(`${date}T00:00`) - 3 * 3_600_000, null, 70);
  expect([next.filter(({ local }) => local.includes(date)).length, warning]).toEqual([count, undefined]);
});

test("[J8] an outage that ends in the repeated hour does not start the second pass", () => {
  const schedules = new Schedules().at(at("10-29T00:00")).put({ cron: "30 2 * * *", zone: berlin });
  schedules.at(at("10-31T01:45")).runUntil(at("10-31T12:00"));
  expect(schedules.planned()).toEqual(["2027-10-31T00:30:00Z"]);
});

test("the preview says what a change of the clocks does", () => {
  const notes = (from: string) => previewOf("30 2 * * *", berlin, at(from), null, 3).next.map(({ note }) => note);
  expect(notes("03-27T00:00")).toEqual([undefined, expect.stringContaining("03-28 02:30 does not exist"), undefined]);
  expect(notes("10-30T00:00")).toEqual([undefined, expect.stringContaining("only the first"), undefined]);
  expect(previewOf("*/30 2 * * *", berlin, at("01-01T00:00"), null, 0).warning).toContain(
    "no run for 2027-03-28 02:00",
  );
});

test.each([
  ["0 0 L feb *", "02-28"],
  ["0 0 15W 5 *", "05-14"],
  ["0 0 * * MON#2", "01-11"],
  ["0 0 * * fri#l", "01-29"],
  ["0 0 13 * FRI", "01-08"],
  ["0 0 13 * +FRI", "08-13"],
  ["@Monthly", "02-01"],
])("%s first matches on %s", (cron, date) => {
  expect(cronFault(cron, "utc", 0)).toBeNull();
  expect(previewOf(cron, "utc", at("01-01T00:00"), null, 1).next[0]?.local).toBe(`2027-${date} 00:00`);
});

test.each([
  ["0 0 30 2 *", "never matches"],
  ["0 0 0 * * *", "5 fields"],
  ["@reboot", "the known names"],
  ["61 * * * *", "minute: 61"],
  ["2:30 * * * *", "no colon"],
])("%s is refused", (cron, fault) => {
  expect(cronFault(cron, berlin, at("01-01T00:00"))).toContain(fault);
});

test("a zone is a name, in any letter case, and no ambiguous abbreviation", () => {
  expect(["europe/berlin", "UTC", "Asia/Kolkata", "Mars/Olympus", "BST", "+02:00"].filter(isZone)).toEqual([
    "europe/berlin",
    "UTC",
    "Asia/Kolkata",
  ]);
});
