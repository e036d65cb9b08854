/** Durations in Go's format: `10s`, `1h30m`, `1.5h`. In nanoseconds, as in Consul. Pure. */
const units: Readonly<Record<string, bigint>> = {
  ns: 1n,
  us: 1_000n,
  µs: 1_000n,
  μs: 1_000n,
  ms: 1_000_000n,
  s: 1_000_000_000n,
  m: 60_000_000_000n,
  h: 3_600_000_000_000n,
};

const whole = /^[+-]?(?:(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:ns|us|\u00b5s|\u03bcs|ms|s|m|h))+$/;
const part = /([0-9]*)(?:\.([0-9]*))?(ns|us|\u00b5s|\u03bcs|ms|s|m|h)/g;
const largest = 2n ** 63n - 1n;
/** The longest text that is parsed. */
const maxCharacters = 64;

/** @returns nanoseconds, or null when Go's `time.ParseDuration` would fail. */
export function durationOf(text: string): bigint | null {
  if (text === "0" || text === "+0" || text === "-0") return 0n;
  if (text.length > maxCharacters || !whole.test(text)) return null;
  let sum = 0n;
  for (const [, digits = "", fraction = "", unit = ""] of text.matchAll(part)) {
    const scale = units[unit] ?? 0n;
    sum += BigInt(digits === "" ? "0" : digits) * scale;
    if (fraction !== "") sum += (BigInt(fraction) * scale) / 10n ** BigInt(fraction.length);
  }
  if (sum > largest) return null;
  return text.startsWith("-") ? -sum : sum;
}

/** Why `text` is no duration, in the words of Go. */
export function durationFault(text: string): string {
  const quoted = JSON.stringify(text.slice(0, 80));
  const [, unit] =
    /^[+-]?(?:(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:ns|us|\u00b5s|\u03bcs|ms|s|m|h))*(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)([^0-9.]*)/.exec(
      text,
    ) ?? [];
  if (unit === "") return `time: missing unit in duration ${quoted}`;
  if (unit === undefined || Object.hasOwn(units, unit)) return `time: invalid duration ${quoted}`;
  return `time: unknown unit ${JSON.stringify(unit.slice(0, 80))} in duration ${quoted}`;
}

/** Milliseconds, rounded up, so that a duration is never shorter than requested. */
export const millisecondsOf = (nanoseconds: bigint): number => Number((nanoseconds + 999_999n) / 1_000_000n);

/** The format of Go's `Duration.String`: `1m30s`, `10s`, `1.5s`, `250ms`, `0s`. */
export function durationText(nanoseconds: bigint): string {
  if (nanoseconds < 0n) return `-${durationText(-nanoseconds)}`;
  if (nanoseconds === 0n) return "0s";
  const small = ["ns", "µs", "ms"].find((_, power) => nanoseconds < 1000n ** BigInt(power + 1));
  if (small !== undefined) return `${decimal(nanoseconds, units[small] ?? 1n)}${small}`;
  const [hour, minute] = [units["h"] ?? 1n, units["m"] ?? 1n];
  const [hours, minutes] = [nanoseconds / hour, (nanoseconds % hour) / minute];
  const seconds = `${decimal(nanoseconds % minute, units["s"] ?? 1n)}s`;
  if (hours > 0n) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0n ? `${minutes}m${seconds}` : seconds;
}

function decimal(value: bigint, unit: bigint): string {
  const fraction = String((value % unit) + unit)
    .slice(1)
    .replace(/0+$/, "");
  return `${value / unit}${fraction === "" ? "" : `.${fraction}`}`;
}
