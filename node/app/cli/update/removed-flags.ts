/**
 * The last step of an update: it rewrites the flags that the node was started with, if this version lacks them. The
 * earlier release runs `swarm update` and stops the node, so this version can act only in the restarted process.
 */
import { addUnit } from '../../../core/config/options.ts'
import { CONFIG_KEYS, flagOf, hasUnitInKey, kebabCase, variableOf } from '../../../core/config/table.ts'

/** Returns the arguments for this version, and variables for the settings that no flag can switch on any more. */
export function withoutRemovedFlags(oldArgv: readonly string[]): { argv: string[]; env: Record<string, string> } {
  const keysWithUnit = new Map(CONFIG_KEYS.filter(hasUnitInKey).map((key) => [`--${kebabCase(key)}`, key]))
  let argv: string[] = []
  const env: Record<string, string> = {}
  for (let index = 0; index < oldArgv.length; index++) {
    const word = oldArgv[index] as string
    const [flag = '', attached] = word.split('=')
    const takeValue = (): string => (attached ?? oldArgv[++index] ?? '').trim()
    const key = keysWithUnit.get(flag)
    // Up to 0.8.0: `--memory-mib 512` for `--memory 512MiB`.
    if (key !== undefined) argv.push(flagOf(key), addUnit(key, takeValue()))
    // Up to 0.8.0: the directories in which jobs ran in place. All jobs do now.
    else if (flag === '--in-place') takeValue()
    // Up to 0.9.0. It overrode the saved setting, and an earlier `--no-strict`.
    else if (word === '--strict') {
      argv = argv.filter((earlier) => earlier !== flagOf('strict'))
      env[variableOf('strict')] = 'true'
    } else argv.push(word)
  }
  return { argv, env }
}
