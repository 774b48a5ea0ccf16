/**
 * Reports whether a node that serves strangers can be confined. Recommends confinement to a relay, if a test run shows
 * that it works here.
 */
import { asRoot } from '../../core/installation.ts'
import { needsConfinement, strangersRefused } from '../../core/offering/confinement.ts'
import { privateNetworkOf } from '../../network/members/tickets.ts'
import { ReachKind } from '../../network/reach-kind.ts'
import { confinementBlocker, isConfinedByDefault } from '../daemon/confinable.ts'
import { tryConfined } from '../daemon/confined-trial.ts'
import { type CheckContext, defineCheck, fail, pass, warn } from './check.ts'

export const confinement = defineCheck('confinement', 'confinement', 'provider', async (context) => {
  const { config, status, env } = context
  if (status?.confined === true) return pass('the node runs without root, and cannot see home directories')
  if (config.confine === true) {
    const problem = await confinementBlocker(config)
    if (problem !== undefined) return fail(`the node cannot be confined: ${problem}`, asRoot('config unset confine'))
    return pass('the node gives up root at its next start')
  }
  // The check of the running node shows its warning, with the reason.
  if (status?.provider.strangersRefused !== undefined) return []
  if (status === undefined && isConfinedByDefault(config)) {
    const problem = await tryConfined(config, env)
    if (problem !== undefined) return warn(strangersRefused(problem).reason, '')
    return pass('the node serves strangers, so it gives up root at its next start')
  }
  const exposure = exposureOf(context)
  const isRoot = process.platform === 'linux' && process.getuid?.() === 0 && config.sandbox === 'full'
  if (!isRoot || exposure === undefined) return []
  const text = `the node ${exposure}, and runs as root`
  if (config.confine === false) return pass(`${text}, as you chose`)
  // The GPU test would disturb the running jobs.
  if ((status?.provider.leases.length ?? 0) > 0) return pass(`${text}; confinement is not tried while jobs run`)
  const problem = await tryConfined(config, env)
  if (problem !== undefined) return pass(`${text}; a trial without root failed: ${problem}`)
  return warn(`${text}; a trial without root passed`, `${asRoot('config set confine true')}   (then restart the node)`)
})

/** Describes how the node is exposed to untrusted input. Undefined if it is not. */
function exposureOf({ config, status }: CheckContext): string | undefined {
  const { offering = config.offer, allow = config.allow } = status?.provider.settings ?? {}
  const isPrivate = privateNetworkOf(config) !== undefined
  if (needsConfinement({ ...config, confine: undefined, offer: offering, allow, hasRoot: true, isPrivate }))
    return 'serves strangers'
  const isPublic = status?.reach.kind === ReachKind.public || config.announce.length > 0
  return config.relayMbps > 0 && (isPublic || status?.relaying !== undefined) ? 'relays for others' : undefined
}
