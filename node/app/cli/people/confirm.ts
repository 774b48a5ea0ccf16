/**
 * `swarm friend confirm`: lets a node accept jobs from others again after it has recovered from a damaged file or was
 * restored from a backup.
 */
import { join } from 'node:path'
import { DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { recoverAll } from '../../../core/state/last-good.ts'
import {
  CONFIRM_COMMAND,
  confirmRecoveries,
  unconfirmedRecoveries,
  describeRecoveries
} from '../../../core/state/recoveries.ts'
import { checkNotRestoring, isUnconfirmedRestore } from '../../../core/disk/restored.ts'
import { readAttestationFile } from '../../../jobs/attestation/attestation.ts'
import { People } from '../../../jobs/people/people.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { printJson } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'
import { checkNetworkNotLost } from '../../../core/networks/networks.ts'

const RESTORE_QUESTIONS = [
  'Is the old node off, and will it stay off?',
  'Are these friends, bans and own machines current?'
]

export async function confirmPeople(invocation: Invocation<{ yes?: true }>): Promise<void> {
  const { flags, env, output } = invocation
  const { dataDir, socket, config } = await findNode(flags, env)
  checkNotRestoring(dataDir)
  const isRunning = await isAlive(socket)
  if (!isRunning) {
    recoverAll(dataDir)
    // Recovery from a damaged file may have lost the network's name. Check that first, because nothing would reveal it
    // after the confirmation.
    if (config.network === DEFAULT_NETWORK) checkNetworkNotLost(dataDir, config.network)
  }
  const recovered = unconfirmedRecoveries(dataDir)
  const restored = isUnconfirmedRestore(dataDir)
  const loadPeople = (): People => new People({ file: join(dataDir, 'people.json'), now: Date.now, onChange: () => {} })
  const { friends, bans } = isRunning ? await responseJson(apiClient(socket).people.$get()) : loadPeople().view
  const isPending = restored || recovered !== undefined
  if (isPending && !output.json) {
    for (const text of describeRecoveries(dataDir, recovered ?? {})) output.err.line(plain(text))
    output.out.line(`friends: ${names(friends)}\nbanned: ${names(bans)}`)
    if (restored) output.out.line(`own machines: ${plain(loadPeople().own.join(', ')) || 'none'}`)
    const { images, machines } = readAttestationFile(dataDir)
    if (restored && images.length + machines.length > 0)
      output.out.line(`images and machines for --only attested: ${names([...images, ...machines])}`)
  }
  if (restored && flags.yes !== true) await askAboutRestore(invocation)
  if (isPending) {
    confirmRecoveries(dataDir)
    // An empty update makes the node re-evaluate its offer immediately.
    if (isRunning) await responseJson(apiClient(socket).provider.$patch({ json: {} }))
  }
  if (output.json) return printJson(output, { recovered: recovered ?? {}, restored, friends, bans })
  if (!isPending) return output.err.line('nothing to confirm: no damaged file was replaced, and no restore is pending')
  output.err.line('confirmed; this node accepts jobs from others again, as its settings allow')
  if (restored) output.err.line(`its jobs and workloads continue ${isRunning ? 'now' : 'when it starts'}`)
}

function names(all: ReadonlyArray<{ name: string }>): string {
  return all.map(({ name }) => plain(name)).join(', ') || 'none'
}

/**
 * Asks the owner to confirm a restore. Two nodes with the same key could lease a unit twice, and only the owner knows
 * what has changed since the backup.
 */
async function askAboutRestore({ flags, output }: Invocation<unknown>): Promise<void> {
  const neverAborted = new AbortController().signal
  for (const question of RESTORE_QUESTIONS) {
    if (canAsk(output) && (await askConsent(output.err, `${question} [y/N]`, YES_NO, false, neverAborted)) === true)
      continue
    throw new UsageError(
      'this node was restored from a backup and is still not confirmed',
      `once the old node is off and friends and bans are current, run: ${CONFIRM_COMMAND}${canAsk(output) ? '' : ' --yes'}${nodeSelectionFlags(flags)}`
    )
  }
}
