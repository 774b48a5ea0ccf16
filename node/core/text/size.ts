/** Parses and formats sizes such as `4GB`. */

const UNIT_BYTES: Record<string, number> = { MB: 1e6, GB: 1e9, TB: 1e12, MIB: 2 ** 20, GIB: 2 ** 30, TIB: 2 ** 40 }

/** A number with a unit, as in flags, files and settings. */
export const SIZE = /^(\d+(?:\.\d+)?)([MGTmgt][iI]?[Bb])$/

/** `4GB` or `512MiB` in bytes. Returns NaN for text that is not a size. */
export function parseSize(text: string): number {
  const [, amount, unit = ''] = SIZE.exec(text) ?? []
  return Number(amount) * (UNIT_BYTES[unit.toUpperCase()] ?? Number.NaN)
}

/** A whole number of MiB, in the largest binary unit that divides it: 2048 → `2GiB`. */
export function formatSize(mib: number): string {
  if (mib === 0) return '0'
  if (mib % 2 ** 20 === 0) return `${mib / 2 ** 20}TiB`
  return mib % 1024 === 0 ? `${mib / 1024}GiB` : `${mib}MiB`
}
