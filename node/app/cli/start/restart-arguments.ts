/**
 * A node restarts into an update with the arguments that it was started with, and nobody is there to correct them. Up
 * to 0.8.0, a setting with a unit had a second flag, such as `--memory-mib 512` for `--memory 512MiB`.
 */
import { addUnit } from '../../../core/config/options.ts'
import { CONFIG_KEYS, flagOf, hasUnitInKey, kebabCase } from '../../../core/config/table.ts'

/** Replaces those flags, and gives their plain numbers a unit. */
export function withCurrentFlags(argv: readonly string[]): string[] {
  const keys = new Map(CONFIG_KEYS.filter(hasUnitInKey).map((key) => [`--${kebabCase(key)}`, key]))
  const words: string[] = []
  for (let index = 0; index < argv.length; index++) {
    const word = argv[index] as string
    const [flag = '', attached] = word.split('=')
    const key = keys.get(flag)
    if (key === undefined) words.push(word)
    else words.push(flagOf(key), addUnit(key, (attached ?? argv[++index] ?? '').trim()))
  }
  return words
}
