/** Dates in the time zone of this machine, as Java prints them. */
import { javaDate } from '../../lib/base/java-format.ts'

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
const REMEMBERED_DAYS_MAX = 10_000
/**
 * The locales in which to look up a time zone's abbreviation. Several are needed, because each
 * locale knows the abbreviations of only some zones.
 */
const LOCALES = ['en-US', 'en-GB', 'en-AU', 'en-IN']

/** Creating a format takes as long as printing a hundred dates, so each is created only once. */
const formats: Intl.DateTimeFormat[] = []
/** The zone's name on each day since 1970, or null if the name changes during that day. */
const zonesByDay = new Map<number, string | null>()

function lookUpZone(wallMs: number): string {
  const date = new Date(wallMs)
  if (Number.isNaN(date.getTime())) return 'UTC'
  let first: string | undefined
  for (const [i, locale] of LOCALES.entries()) {
    const format = (formats[i] ??= new Intl.DateTimeFormat(locale, { timeZoneName: 'short' }))
    const zone = format.formatToParts(date).find(({ type }) => type === 'timeZoneName')?.value
    if (!/[+-]/.test(zone ?? '')) return zone ?? 'UTC'
    first ??= zone
  }
  return first ?? 'UTC'
}

/** The short name of the time zone at a moment: `CET`. */
function zoneAt(wallMs: number): string {
  const day = Math.floor(wallMs / DAY_MS)
  let zone = zonesByDay.get(day)
  if (zone === undefined) {
    const atStart = lookUpZone(day * DAY_MS)
    zone = atStart === lookUpZone((day + 1) * DAY_MS - 1) ? atStart : null
    if (zonesByDay.size >= REMEMBERED_DAYS_MAX) zonesByDay.clear()
    zonesByDay.set(day, zone)
  }
  return zone ?? lookUpZone(wallMs)
}

/** Reuses the last text within the same second, because neighbouring dates are often that close. */
function oncePerSecond(format: (date: Date, zone: string) => string): (wallMs: number) => string {
  let [lastSecond, text] = [Number.NaN, '']
  return wallMs => {
    const second = Math.floor(wallMs / 1000)
    if (second !== lastSecond) text = format(new Date(wallMs), zoneAt(wallMs))
    lastSecond = second
    return text
  }
}

/** Java's `Date.toString`: `Tue Dec 22 03:28:16 CET 2026`. */
export const dateText: (wallMs: number) => string = oncePerSecond((date, zone) =>
  javaDate(date.getTime() - date.getTimezoneOffset() * MINUTE_MS).replace('UTC', zone),
)

/** Java's `DateFormat.SHORT, DateFormat.LONG`: `11/22/26, 11:56:47 AM UTC`. */
export const shortDateText: (wallMs: number) => string = oncePerSecond((date, zone) => {
  const hours = date.getHours()
  const day = `${date.getMonth() + 1}/${date.getDate()}/${twoDigits(date.getFullYear() % 100)}`
  const time = `${hours % 12 || 12}:${twoDigits(date.getMinutes())}:${twoDigits(date.getSeconds())}`
  return `${day}, ${time} ${hours < 12 ? 'AM' : 'PM'} ${zone}`
})

function twoDigits(value: number): string {
  return String(value).padStart(2, '0')
}
