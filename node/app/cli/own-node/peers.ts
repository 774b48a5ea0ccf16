/** `swarm peers`: prints the connected peers and, with `--all`, the known peers that are not connected. */
import type { PeerView } from '../../../network/p2p/p2p.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago } from '../../format/units.ts'
import { printJson, type Sink } from '../../terminal/output.ts'

export async function showPeers(invocation: Invocation<{ all?: true }>): Promise<void> {
  const { flags, output } = invocation
  const client = await connect(invocation)
  const { peers } = await responseJson(client.peers.$get())
  if (output.json) return printJson(output, { peers })
  const { out, err } = output
  const connected = peers.filter((peer) => peer.connected)
  const shown = flags.all === true ? peers.toSorted((a, b) => Number(b.connected) - Number(a.connected)) : connected
  if (shown.length > 0)
    printTable(out, shown, [
      { head: 'PEER', cell: ({ peer }) => peer },
      {
        head: 'STATE',
        leaveOut: 4,
        cell: ({ connected, direction }) => (connected ? out.colors.green(direction ?? 'connected') : 'remembered')
      },
      {
        head: 'RTT',
        leaveOut: 3,
        right: true,
        cell: ({ rttMs }) => (rttMs === undefined ? '' : `${rttMs.toFixed(1)} ms`)
      },
      { head: 'SEEN', leaveOut: 2, cell: lastSeenText },
      {
        head: 'ADDRESS',
        leaveOut: 1,
        least: 12,
        cell: ({ peer, addrs }) => plain((addrs[0] ?? '').replace(`/p2p/${peer}`, ''))
      }
    ])
  else await printNoPeers(err, client)
  const hiddenCount = peers.length - shown.length
  if (hiddenCount > 0) err.line(err.colors.dim(`${hiddenCount} more are remembered; --all shows them`))
}

function lastSeenText({ connected, lastSeenAt }: PeerView): string {
  return connected ? 'now' : lastSeenAt === undefined ? '' : ago(lastSeenAt, Date.now())
}

/** Explains why no peer is connected. */
async function printNoPeers(err: Sink, client: ApiClient): Promise<void> {
  err.line('no peer is connected')
  const { joinFailures } = await responseJson(client.status.$get())
  for (const { address, reason } of joinFailures) err.line(`  ${address}: ${plain(reason)}`)
  err.line(
    `${err.colors.dim('→')} join the network through another node: SWARM_BOOTSTRAP=<the address that its \`swarm start\` prints>`
  )
}
