/** Tests that each setting of a queue has a version, so that no replica gets one that it cannot decode. */
import { expect, test } from "vitest";
import { semanticsOf } from "../../../../../src/store/commands/operation-table.ts";
import { jobResultCodec } from "../../../../../src/store/jobs/commands.ts";
import { defaultSettings, type Backoff, type QueueSettings } from "../../../../../src/store/jobs/storage/record.ts";
import {
  queueSettings,
  semanticsOfSetting,
  type SettingsOf,
} from "../../../../../src/store/jobs/queues/settings-codec.ts";
import { isCount } from "../../../../../src/support/json/json-shape.ts";

test("[L10] the compiler demands a version for a new setting, and for a new member of one", () => {
  type WithSetting = QueueSettings & { readonly added?: boolean };
  type WithMember = Omit<QueueSettings, "backoff"> & { readonly backoff: Backoff & { readonly added: number } };
  // @ts-expect-error -- `added` has no version
  queueSettings satisfies SettingsOf<WithSetting>;
  // @ts-expect-error -- `backoff.added` has no version
  queueSettings satisfies SettingsOf<WithMember>;
  const members = { ...queueSettings.backoff.members, added: { since: 8, isValid: isCount } };
  const values = [{ factor: 2 }, { added: 1 }, null];
  expect(values.map((one) => semanticsOfSetting({ ...queueSettings.backoff, members }, one))).toEqual([4, 8, 4]);
});

test("[L10] only the settings that semantics 4 adds need them", () => {
  const released = Object.entries(queueSettings)
    .flatMap(([name, { since, members }]): readonly (readonly [string, number])[] =>
      members === undefined
        ? [[name, since]]
        : Object.entries(members).map(([key, one]) => [`${name}.${key}`, one.since]),
    )
    .filter(([, since]) => since < 7);
  expect(released.map(([name]) => name)).toEqual([
    ...["leaseMs", "attempts", "concurrency", "perGroup", "startWithinMs", "push.url", "push.headers"],
    ...["push.timeoutMs", "paused", "rate.jobs", "rate.perMs", "ratePerGroup.jobs", "ratePerGroup.perMs"],
    ...["backoff.delayMs", "backoff.factor", "backoff.maxMs", "backoff.jitter", "timeoutMs"],
  ]);
});

test.each([
  [{}, 4],
  [{ rate: null, paused: true }, 4],
  [{ paused: true, ordered: true }, 7],
])("[L10] the change %j needs semantics %i", (changes, semantics) => {
  const command = { type: "queue", command: { type: "update", queue: "q", changes } } as const;
  expect(semanticsOf({ operation: { type: "jobs", command } })).toBe(semantics);
});

test("[L3] the settings are in an outcome in the form of semantics 4", () => {
  const packed = (ordered: boolean): string =>
    JSON.stringify(jobResultCodec.pack({ type: "configured", settings: { ...defaultSettings, ordered } }));
  expect(packed(true)).toBe(
    '["q",{"leaseMs":30000,"attempts":10,"concurrency":null,"perGroup":null,"startWithinMs":1209600000,"push":null,' +
      '"paused":false,"rate":null,"ratePerGroup":null,"backoff":{"delayMs":5000,"factor":2,"maxMs":3600000,"jitter":0.5},' +
      '"timeoutMs":null}]',
  );
  expect(jobResultCodec.read(JSON.parse(packed(false)))).toMatchObject({ settings: { ordered: false } });
});
