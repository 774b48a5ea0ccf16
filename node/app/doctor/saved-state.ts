/** Checks the files that say who a node is and whom it serves. */
import { existsSync } from 'node:fs'
import type { Config } from '../../core/config/index.ts'
import { readProjectKey } from '../../core/config/project-key.ts'
import { type Damage, damageIn, isFatal, missingFileWarnings } from '../../core/disk/last-good.ts'
import { CONFIRM, recoveryWarnings } from '../../core/disk/recoveries.ts'
import { TYPED } from '../../core/installation.ts'
import { checkNotStray, knownNetwork, NetworkError } from '../../core/networks/networks.ts'
import { checkOf, fail, type Finding, warn } from './check.ts'

export const savedState = checkOf(
  'saved-state',
  'saved state',
  'requester',
  async ({ config, config: { dataDir }, status }) => [
    ...networkFindings(config),
    ...damageIn(dataDir).flatMap(findingsOf),
    ...missingFileWarnings(dataDir).flatMap((text) => warn(text, '')),
    // The warnings of a running node are shown already.
    ...(status === undefined ? recoveryWarnings(dataDir) : []).flatMap((text) => warn(text, CONFIRM))
  ]
)

/** Asks what the start asks before it enters its network. */
function networkFindings({ dataDir, network, projectKey }: Config): Finding[] {
  try {
    const secret = knownNetwork(dataDir, network)?.secret ?? readProjectKey(projectKey ?? '')?.secret
    if (secret === undefined) checkNotStray(dataDir, network)
    return []
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error
    return fail(`the next start will fail: ${error.message}`, '')
  }
}

function findingsOf(damage: Damage): Finding[] {
  const { file, copy } = damage
  if (isFatal(damage))
    return fail(
      `${file} is damaged and has no good copy`,
      'restore it from a backup, or move it away to start as a new peer'
    )
  const next =
    copy === undefined ? 'has no good copy, so its content is lost' : 'the next start restores its last good copy'
  return warn(
    `${file} is ${existsSync(file) ? 'damaged' : 'missing'} and ${next}; the node then serves only you until you confirm its friends and bans`,
    `${TYPED.swarm} start --detach   (then: ${CONFIRM})`
  )
}
