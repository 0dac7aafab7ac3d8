/** Timestamps in the format of Kubernetes: `2026-11-25T14:05:59Z`. */

/** Converts milliseconds since 1970 to text, with a resolution of one second. */
export function formatTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z')
}

const TIME = /^(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(?:\.\d+)?(?:Z|([+-]\d\d):(\d\d))$/

/**
 * Parses a timestamp into milliseconds since 1970, or returns undefined if it is invalid. Fractions
 * of a second are dropped. A time zone offset, as in `2026-11-25T15:05:59+01:00`, is accepted,
 * because kubectl writes local time in that form.
 */
export function parseTime(text: string | undefined): number | undefined {
  const match = TIME.exec(text ?? '')
  if (match === null) return undefined
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = match
    .slice(1, 7)
    .map(Number)
  const [hours = '+00', minutes = '00'] = match.slice(7)
  const aheadMinutes = Number(hours) * 60 + Number(`${hours[0]}${minutes}`)
  const minutesOfDay = hour * 60 + minute - aheadMinutes
  const dayMs = new Date(0).setUTCFullYear(year, month - 1, day)
  return dayMs + (minutesOfDay * 60 + second) * 1000
}
