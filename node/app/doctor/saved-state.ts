/** Checks the files that store a node's identity, its network and who may use it. */
import { existsSync } from 'node:fs'
import type { Config } from '../../core/config/index.ts'
import { readProjectKey } from '../../core/config/project-key.ts'
import { type Damage, damageIn, isFatal, missingFileWarnings } from '../../core/state/last-good.ts'
import { CONFIRM_COMMAND, recoveryWarnings } from '../../core/state/recoveries.ts'
import { SUGGESTED_COMMANDS } from '../../core/installation.ts'
import { checkNetworkNotLost, knownNetwork, NetworkError } from '../../core/networks/networks.ts'
import { defineCheck, fail, type Finding, warn } from './check.ts'
import { damagedFiles } from '../../core/state/state-files.ts'

export const savedState = defineCheck(
  'saved-state',
  'saved state',
  'requester',
  async ({ config, config: { dataDir }, status }) => [
    ...networkFindings(config),
    ...damageIn(dataDir).flatMap(damageFindings),
    ...damagedFiles(dataDir, 'refuse').flatMap(({ file }) =>
      fail(`${file} is damaged`, 'restore it from a backup, or move it away')
    ),
    ...damagedFiles(dataDir, 'reset').flatMap(({ file }) => warn(`${file} is damaged; the next start resets it`, '')),
    ...missingFileWarnings(dataDir).flatMap((text) => warn(text, '')),
    // A running node's warnings are already shown by the `last-run` check.
    ...(status === undefined ? recoveryWarnings(dataDir) : []).flatMap((text) => warn(text, CONFIRM_COMMAND))
  ]
)

/** Repeats the checks that a starting node makes before it joins its network. */
function networkFindings({ dataDir, network, projectKey }: Config): Finding[] {
  try {
    const isPrivate = (knownNetwork(dataDir, network) ?? readProjectKey(projectKey ?? '')?.secret) !== undefined
    if (!isPrivate) checkNetworkNotLost(dataDir, network)
    return []
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error
    return fail(`the next start will fail: ${error.message}`, '')
  }
}

function damageFindings(damage: Damage): Finding[] {
  const { file, copy } = damage
  if (isFatal(damage))
    return fail(
      `${file} is damaged and has no good copy`,
      'restore it from a backup, or move it away to start as a new peer'
    )
  const outlook =
    copy === undefined ? 'has no good copy, so its content is lost' : 'the next start restores its last good copy'
  return warn(
    `${file} is ${existsSync(file) ? 'damaged' : 'missing'} and ${outlook}; the node then serves only you until you confirm its friends and bans`,
    `${SUGGESTED_COMMANDS.swarm} start --detach   (then: ${CONFIRM_COMMAND})`
  )
}
