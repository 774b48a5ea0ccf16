/** How many seconds an HTTP `Retry-After` header asks to wait. It has seconds or a date. */
export function retrySeconds(header: string | undefined, wallMs: number): number | undefined {
  if (header === undefined) return undefined
  if (/^\s*\d{1,9}\s*$/.test(header)) return Number(header)
  const atMs = Date.parse(header)
  return Number.isNaN(atMs) ? undefined : Math.max(0, (atMs - wallMs) / 1000)
}
