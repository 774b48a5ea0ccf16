/** `swarm volume list` and `swarm volume remove`. */
import { omitUndefined } from '../../../core/given.ts'
import { VOLUME_NAME } from '../../../lease/volumes/spec.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { bytes, dateTime, shortPeer } from '../../format/units.ts'
import { printJson } from '../../terminal/output.ts'

export async function listVolumes(invocation: Invocation<object>): Promise<void> {
  const { flags, env, output } = invocation
  const client = await ensureNode(await findNode(flags, env), invocation)
  const list = await responseJson(client.volumes.$get())
  if (output.json) return printJson(output, list)
  if (list.volumes.length === 0) output.err.line('no volumes found; create one with: swarm run --volume NAME:PATH')
  else
    printTable(output.out, list.volumes, [
      { head: 'NAME', cell: ({ name }) => name },
      { head: 'PROVIDER', least: 10, cell: ({ provider }) => plain(provider) },
      { head: 'PEER', leaveOut: 1, cell: ({ peer }) => shortPeer(peer) },
      { head: 'SIZE', right: true, cell: ({ sizeBytes }) => bytes(sizeBytes) },
      { head: 'LAST USED', cell: ({ jobs, usedAt }) => (jobs > 0 ? 'in use' : dateTime(usedAt)) }
    ])
  for (const { provider } of list.unreachable)
    output.err.line(`${plain(provider)} did not answer, and may have volumes`)
}

export async function removeVolume(invocation: Invocation<{ provider?: string }>): Promise<number> {
  const { args, flags, env, output } = invocation
  const [name = ''] = args
  if (!VOLUME_NAME.test(name)) throw new UsageError(`'${plain(name)}' is not a volume name`, 'see `swarm volume list`')
  const client = await ensureNode(await findNode(flags, env), invocation)
  const query = omitUndefined({ provider: flags.provider })
  const removed = await responseJson(client.volumes[':name'].$delete({ param: { name }, query }))
  if (output.json) printJson(output, removed)
  else
    for (const volume of removed.volumes) {
      const inUseNote = volume.jobs > 0 ? '; running jobs keep its files until they end' : ''
      output.out.line(`removed ${volume.name} (${bytes(volume.sizeBytes)}) from ${plain(volume.provider)}${inUseNote}`)
    }
  for (const { provider } of removed.unreachable)
    output.err.line(`${plain(provider)} did not answer, and may still have ${name}: try again when it is online`)
  return removed.unreachable.length === 0 ? ExitCode.ok : ExitCode.badResult
}
