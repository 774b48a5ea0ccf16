/** Checks whether this machine can take part in jobs with `--shared`. */
import { asRoot } from '../../core/installation.ts'
import { defineCheck, pass, warn } from './check.ts'
import { weakerSandbox } from './sandboxes.ts'

export const sharedDirs = defineCheck('shared-dirs', 'shared directories', 'provider', async ({ config }) => {
  if (config.sharedDirs === 'off') return pass('none, as configured (--shared-dirs off)')
  const weaker = (await weakerSandbox(config))?.capabilities
  if (weaker === undefined && (process.platform !== 'linux' || process.getuid?.() !== 0))
    return warn('not checked: they need Linux, and root or user namespaces', asRoot('doctor'))
  const { sharingPrograms, sharingProblem } = await import('../../machine/privileged/mounts/fuse.ts')
  const problem = weaker === undefined ? await sharingProblem() : weaker.sharingMissing
  if (problem === undefined) return pass('sshfs, sftp-server and /dev/fuse are available')
  const fix = Object.values(sharingPrograms()).includes(undefined)
    ? asRoot('setup')
    : "let the node's user open /dev/fuse, and pass that device to its container"
  return warn(
    `multi-node jobs with --shared are refused: ${problem}`,
    weaker?.isolation?.sandbox === 'process' ? '' : fix
  )
})
