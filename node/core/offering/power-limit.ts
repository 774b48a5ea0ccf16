/** The GPU power limit setting: `250W` for every GPU, or `0:250W,2:300W` for specific ones. */

/** What `parsePowerLimits` accepts, for messages. */
export const POWER_LIMITS = 'watts for each GPU, like 250W, or for some of them, like 0:250W,2:300W'

/** Watts, keyed by GPU index, by lowercase UUID, or by `all`. */
export type PowerLimits = ReadonlyMap<string | 'all', number>

const MAX_W = 5000

/** Returns undefined for invalid text, and an empty map if there is no limit. */
export function parsePowerLimits(text: string): PowerLimits | undefined {
  const limits = new Map<string, number>()
  for (const part of text.toLowerCase().split(',')) {
    if (text.trim() === '') continue
    const [, gpu = 'all', digits] = /^\s*(?:(\d{1,3}|gpu-[0-9a-f-]{8,64}):)?(\d{1,4})\s*w\s*$/.exec(part) ?? []
    const watts = Number(digits)
    if (digits === undefined || watts < 1 || watts > MAX_W || limits.has(gpu)) return undefined
    limits.set(gpu, watts)
  }
  return limits
}

interface Gpu {
  index: number
  uuid: string
  mig: ReadonlyArray<{ uuid: string }>
}

/** The limits of the GPUs that these leased units belong to. MIG slices share their GPU's limit. */
export function limitsFor(
  units: ReadonlyArray<{ unit: string }>,
  gpus: readonly Gpu[],
  setting: string
): Array<{ gpu: string; watts: number }> {
  const limits = parsePowerLimits(setting) ?? new Map<string, number>()
  return gpus.flatMap(({ index, uuid, mig }) => {
    const unitIds = [uuid, ...mig.map((slice) => slice.uuid)]
    const watts = limits.get(uuid.toLowerCase()) ?? limits.get(String(index)) ?? limits.get('all')
    return watts === undefined || !units.some(({ unit }) => unitIds.includes(unit)) ? [] : [{ gpu: uuid, watts }]
  })
}
