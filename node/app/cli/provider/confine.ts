/** `swarm provider set --allow everyone` on a node that runs as root. Only a start can confine it, so this restarts it. */
import type { ProviderPatch, ProviderView } from '../../../jobs/node.ts'
import { savedOffer } from '../../../jobs/saved-offer.ts'
import { backgroundLog } from '../../connection/connect.ts'
import { waitForRestart } from '../../connection/node-process.ts'
import { printFields } from '../../format/table.ts'
import { confinedText } from '../../format/sandbox.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import type { Sink } from '../../terminal/output.ts'

/**
 * Leaves the node running if a restart would interrupt work, or undo the change. It then goes on refusing strangers.
 * @param patch the change, which is saved already
 */
export async function restartToConfine(
  client: ApiClient,
  patch: ProviderPatch,
  dataDir: string,
  err: Sink
): Promise<ProviderView> {
  const status = await responseJson(client.status.$get())
  const { settings } = await responseJson(client.settings.$get())
  const keys = ['allow', 'offer', ...Object.keys(savedOffer(patch))]
  // A restart keeps the node's flags and variables, which override what is saved.
  const fixed = settings.find(
    ({ key, source }) => keys.includes(key) && (source === 'flag' || source === 'environment')
  )
  if (fixed !== undefined) {
    err.line(
      `the node is not restarted, because its ${fixed.source === 'flag' ? fixed.flag : fixed.variable} would apply again`
    )
    return status.provider
  }
  const { leases, draining } = status.provider
  if (leases.length > 0 || status.activeJobs.length > 0 || draining) {
    err.line(`the node is not restarted while it ${draining ? 'drains' : 'has jobs'}`)
    return status.provider
  }
  await responseJson(client.shutdown.$post({ json: { force: false, restart: true } }))
  err.line('restarting the node, so that it gives up root before it serves strangers')
  const restarted = await waitForRestart(client, status, backgroundLog(dataDir))
  printFields(err, { confined: confinedText(restarted) })
  return restarted.provider
}
