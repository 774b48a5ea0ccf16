/** `swarm friend confirm`: lets a node serve others again after it has recovered from a damaged file. */
import { join } from 'node:path'
import { USUAL_NETWORK } from '../../../../protocol/network/names.ts'
import { recoverAll } from '../../../core/disk/last-good.ts'
import { confirmRecoveries, unconfirmedRecoveries } from '../../../core/disk/recoveries.ts'
import { People } from '../../../jobs/people/people.ts'
import { answer, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { Invocation } from '../command/command.ts'
import { findNode } from '../connection/connect.ts'
import { plain } from '../format/text.ts'
import { printJson } from '../terminal/output.ts'
import { checkNotStray } from '../../../core/networks/networks.ts'

export async function confirmPeople({ flags, env, output }: Invocation<unknown>): Promise<void> {
  const { dataDir, socket, config } = await findNode(flags, env)
  const runs = await isAlive(socket)
  if (!runs) {
    recoverAll(dataDir)
    // Once this is confirmed, nothing would tell that the name of the network was lost.
    if (config.network === USUAL_NETWORK) checkNotStray(dataDir, config.network)
  }
  const recovered = unconfirmedRecoveries(dataDir)
  const { friends, bans } = runs
    ? await answer(apiClient(socket).people.$get())
    : new People({ file: join(dataDir, 'people.json'), now: Date.now, onChange: () => {} }).view
  if (recovered !== undefined) {
    confirmRecoveries(dataDir)
    // Any change of the offer makes the node look again at once.
    if (runs) await answer(apiClient(socket).provider.$patch({ json: {} }))
  }
  if (output.json) return printJson(output, { recovered: recovered ?? {}, friends, bans })
  if (recovered === undefined) return output.err.line('nothing to confirm: no damaged file was replaced')
  const names = (all: ReadonlyArray<{ name: string }>): string =>
    all.map(({ name }) => plain(name)).join(', ') || 'none'
  output.out.line(`friends: ${names(friends)}\nbanned: ${names(bans)}`)
  output.err.line('confirmed; this node accepts jobs from others again, as its settings allow')
}
