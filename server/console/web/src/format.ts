// Numbers, sizes and times as text. All functions return a dash for a missing value.

type Value = number | null | undefined;

const missing = "–";
const threeDigits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const whole = new Intl.NumberFormat("en");

export const count = (n: Value) => (n == null ? missing : whole.format(n));

export const approximate = (n: Value) => (n == null ? missing : compact.format(Math.round(n * 100) / 100));

export const percent = (fraction: Value) =>
  fraction == null ? missing : `${threeDigits.format(Math.round(fraction * 1000) / 10)} %`;

export const plural = (n: number, noun: string) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

export const node = (id: Value) => (id ? `n${id}` : missing);

/** Returns n in the largest unit that is not larger than n. The units are in ascending order. */
function scaled(n: Value, units: [name: string, size: number][]) {
  if (n == null) return missing;
  if (n === 0) return "0";
  const [name, size] = units.findLast(([, size]) => n >= size) ?? units[0];
  return `${threeDigits.format(n / size)} ${name}`;
}

export const bytes = (n: Value) =>
  scaled(
    n,
    ["B", "KiB", "MiB", "GiB", "TiB"].map((name, i) => [name, 1024 ** i]),
  );

const minutes = (seconds: number) => `${Math.floor(seconds / 60)} min ${Math.floor(seconds % 60)} s`;

export const duration = (seconds: Value) =>
  seconds && seconds >= 60 && seconds < 3600
    ? minutes(seconds)
    : scaled(seconds, [
        ["µs", 1e-6],
        ["ms", 1e-3],
        ["s", 1],
        ["h", 3600],
        ["d", 86400],
      ]);

const dateAndTime = new Intl.DateTimeFormat("sv", { dateStyle: "short", timeStyle: "medium" }); // ISO 8601

/** Returns a time in the browser's time zone. A number is in seconds since 1970. */
export const time = (t: string | number | null) =>
  t == null ? missing : dateAndTime.format(new Date(typeof t === "number" ? t * 1000 : t));

/** Returns a message of the node as a sentence. */
export const sentence = (text: string) =>
  text
    .trim()
    .replace(/^(?!n\d)./, (c) => c.toUpperCase())
    .replace(/[^.]$/, "$&.");
