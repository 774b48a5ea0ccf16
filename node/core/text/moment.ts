/** Formats an upcoming time for display, in local time. */

const DAYS = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday']

/** `22:00`, `Tuesday 8:00` or `2027-01-14 8:00`: the shortest form that identifies the day. */
export function momentText(at: number, nowAt: number): string {
  const date = new Date(at)
  const time = `${date.getHours()}:${String(date.getMinutes()).padStart(2, '0')}`
  const now = new Date(nowAt)
  if (date.toDateString() === now.toDateString()) return time
  const weekLater = new Date(now.getFullYear(), now.getMonth(), now.getDate() + 7)
  if (date < weekLater) return `${DAYS[date.getDay()]} ${time}`
  const [month, day] = [date.getMonth() + 1, date.getDate()].map((part) => String(part).padStart(2, '0'))
  return `${date.getFullYear()}-${month}-${day} ${time}`
}
