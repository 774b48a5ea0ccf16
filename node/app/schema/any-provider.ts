/** The `needs` of a search that every provider matches. It has no imports, so that the dashboard can bundle it. */
export const ANY_PROVIDER = {
  nodes: 1,
  cpus: 0,
  memoryMib: 0,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: true,
  durationMs: 0,
  termMs: 1,
  ray: '',
  python: ''
}
