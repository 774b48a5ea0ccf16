/** Parses an HTTP `Retry-After` header, which holds seconds or a date, into the number of seconds to wait. */
export function retrySeconds(header: string | undefined, wallMs: number): number | undefined {
  if (header === undefined) return undefined
  if (/^\s*\d{1,9}\s*$/.test(header)) return Number(header)
  const atMs = Date.parse(header)
  return Number.isNaN(atMs) ? undefined : Math.max(0, (atMs - wallMs) / 1000)
}
