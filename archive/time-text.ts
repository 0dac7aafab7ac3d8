/** Reads durations and times as people and their tools write them. */

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^ms$/, 1],
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|weeks?)$/, 604_800_000],
]

/** Converts `90s`, `1h30m` or `2 days` to milliseconds. Returns undefined for any other text. */
export function parseDuration(text: string): number | undefined {
  let totalMs = 0
  let length = 0
  let largerMs = Number.POSITIVE_INFINITY
  for (const [part, count, name = ''] of text.matchAll(/(\d{1,6}(?:\.\d{1,3})?) ?([a-z]+) ?/gy)) {
    const unitMs = UNITS.find(([names]) => names.test(name))?.[1]
    if (unitMs === undefined || unitMs >= largerMs) return undefined
    totalMs += Number(count) * unitMs
    length += part.length
    largerMs = unitMs
  }
  return length > 0 && length === text.length ? Math.round(totalMs) : undefined
}

const MONTHS = 'JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC'.split(' ')

/**
 * The names of time zones, by their hours east of UTC. Ambiguous names such as CST and IST are left
 * out.
 */
const ZONES: readonly (readonly [number, ...string[]])[] = [
  [-7, 'MST', 'PDT'],
  [-6, 'MDT'],
  [-5, 'EST'],
  [-4, 'EDT'],
  [0, 'Z', 'UT', 'UTC', 'GMT', 'WET'],
  [1, 'WEST', 'BST', 'CET'],
  [2, 'CEST', 'EET'],
  [3, 'EEST', 'MSK'],
  [8, 'HKT'],
  [9, 'JST', 'KST'],
  [10, 'AEST'],
  [11, 'AEDT'],
  [12, 'NZST'],
  [13, 'NZDT'],
]

const YEAR = String.raw`(?<year>\d{4})`
const MONTH = '(?<month>[A-Z]{3})'
const DAY = String.raw`(?<day>\d\d?)`
const WEEKDAY = '(?:[A-Z]{3},? )?'
const SECONDS = String.raw`(?::?(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?`
const CLOCK = String.raw`(?<hour>\d\d|\d(?=:)):?(?<minute>\d\d)${SECONDS}(?: (?<half>[AP]M))?`
const OFFSET = String.raw`(?<sign>[+-])(?<hours>\d\d|\d(?!\d))(?::?(?<minutes>[0-5]\d))?`
/** Accept a zone name after the offset, as Go and Java write it. */
const ZONE = String.raw`(?:(?:UTC|GMT)?${OFFSET}(?: [A-Z]{3,5})?|(?<zone>[A-Z]{1,4}))(?:\[\S+\])?`

const FORMS: readonly RegExp[] = [
  // ISO 8601
  String.raw`${YEAR}[-/]?(?<month>\d\d)[-/]?(?<day>\d\d)[T ]${CLOCK} ?${ZONE}`,
  // The format of email headers, HTTP headers and `kubectl describe`.
  `${WEEKDAY}${DAY} ${MONTH} ${YEAR} ${CLOCK} ${ZONE}`,
  // The formats that `date` and `zk stat` print.
  `${WEEKDAY}${MONTH} ${DAY} ${CLOCK} ${ZONE} ${YEAR}`,
  `${WEEKDAY}${DAY} ${MONTH} ${CLOCK} ${ZONE} ${YEAR}`,
  // git
  `${WEEKDAY}${MONTH} ${DAY} ${CLOCK} ${YEAR} ${ZONE}`,
].map(form => new RegExp(`^${form}$`))

type Parts = Readonly<Partial<Record<string, string>>>

/**
 * Parses a time into milliseconds since 1970. The time zone is required, because a wrong guess
 * could lose hours of writes.
 */
export function parseTime(text: string): number | undefined {
  if (/^@\d{1,10}(\.\d+)?$/.test(text)) return Math.round(Number(text.slice(1)) * 1000)
  const plain = text.toUpperCase().replace(/\s+/g, ' ')
  const parts = FORMS.map(form => form.exec(plain)?.groups).find(each => each !== undefined)
  const [localMs, east] = parts === undefined ? [] : [localMsOf(parts), minutesEastOf(parts)]
  return localMs === undefined || east === undefined ? undefined : localMs - east * 60_000
}

function localMsOf(parts: Parts): number | undefined {
  const { year, month = '', day, hour, minute, second = '00', fraction = '', half } = parts
  if (half !== undefined && Number(hour) > 12) return undefined
  const two = (value: unknown): string => String(value).padStart(2, '0')
  const date = `${year}-${two(MONTHS.indexOf(month) + 1 || month)}-${two(day)}`
  const hours = half === undefined ? hour : (Number(hour) % 12) + (half === 'PM' ? 12 : 0)
  const timeMs = Date.parse(`${date}T${two(hours)}:${minute}:${second}Z`)
  // Reject dates that don't exist. `Date.parse` would turn the 30th of February into a day in
  // March.
  if (Number.isNaN(timeMs) || !new Date(date).toISOString().startsWith(date)) return undefined
  return timeMs + Number(fraction.padEnd(3, '0').slice(0, 3))
}

function minutesEastOf({ zone, sign, hours, minutes = '0' }: Parts): number | undefined {
  const whole = zone === undefined ? Number(hours) : ZONES.find(each => each.includes(zone))?.[0]
  if (whole === undefined || whole > 23) return undefined
  return (sign === '-' ? -1 : 1) * (whole * 60 + Number(minutes))
}
