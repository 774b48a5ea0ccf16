/** Checks whether this machine can share the directories of a multi-node job. */
import { asRoot } from '../../core/installation.ts'
import { defineCheck, pass, warn } from './check.ts'
import { weakerSandbox } from './sandboxes.ts'

export const sharedDirs = defineCheck('shared-dirs', 'shared directories', 'provider', async ({ config }) => {
  if (config.sharedDirs === 'off') return pass('none, as configured (--shared-dirs off)')
  const weaker = (await weakerSandbox(config))?.capabilities
  if (weaker === undefined && (process.platform !== 'linux' || process.getuid?.() !== 0))
    return warn('not checked: they need Linux, and root or user namespaces', asRoot('doctor'))
  const { sharingProblem } = await import('../../machine/privileged/mounts/fuse.ts')
  const problem = weaker === undefined ? await sharingProblem() : weaker.sharingMissing
  if (problem === undefined) return pass('/dev/fuse is available')
  const fix = "let the node's user open /dev/fuse, and pass that device to its container"
  return warn(
    `multi-node jobs come here last, and those with --shared DIR are refused: ${problem}`,
    weaker?.isolation?.sandbox === 'process' ? '' : fix
  )
})
