/** Finds the deposits that wallet.json lacks, as after a restore from an old backup. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isAnonymous, isSameChannel, type SearchCursor } from '../../core/chain/index.ts'
import { type Channels, type Search, tryEach } from './channels.ts'
import { finishWithdrawal } from './deposits.ts'
import { refused } from './errors.ts'

/** A long search runs in slices, so that it holds up neither claims nor commands. */
const SLICE_MS = 5_000

const INCOMPLETE = "the search for this wallet's deposits is incomplete"
const CONTINUE = '`swarm wallet withdraw` continues it'

/** Continues the search for one slice. Rejects only if the chain cannot be read at all. */
export async function searchChannels(channels: Channels): Promise<Search> {
  const head = await unsearchedHead(channels)
  const search = head === undefined ? { wasNeeded: false } : await searchSlice(channels, head)
  channels.lastSearch = search
  return search
}

/** Why deposits may be missing from the list of channels. This does not search. */
export async function searchProblem(channels: Channels): Promise<string | undefined> {
  if (channels.lastSearch !== undefined) return channels.lastSearch.problem
  return (await unsearchedHead(channels)) === undefined ? undefined : `${INCOMPLETE}: ${CONTINUE}`
}

/** The newest block, if the wallet has sent transactions that this node has no record of. */
async function unsearchedHead(channels: Channels): Promise<SearchCursor | undefined> {
  const { client } = channels
  const head = await client.finder.head()
  await client.checkLastTransaction()
  if (head.nonce > (channels.cursor?.nonce ?? 0)) return head
  channels.advance(head)
  return undefined
}

async function searchSlice(channels: Channels, head: SearchCursor): Promise<Search> {
  const { finder } = channels.client
  const deadline = performance.now() + SLICE_MS
  try {
    for await (const { channels: found, cursor, leftBlocks } of finder.search(channels.cursor, head)) {
      for (const channel of found)
        if (!channels.list('requester').some((known) => isSameChannel(known, channel))) await channels.read(channel)
      if (cursor === undefined) continue
      channels.advance(cursor)
      if (cursor.nonce < head.nonce && performance.now() > deadline) {
        const problem = `${INCOMPLETE} (${leftBlocks} blocks are left): ${CONTINUE}`
        return { wasNeeded: true, problem, leftBlocks }
      }
    }
    return { wasNeeded: true }
  } catch (error) {
    const advice = `${CONTINUE}, and needs an endpoint that serves eth_getLogs`
    return { wasNeeded: true, problem: `${INCOMPLETE} (${(error as Error).message}): ${advice}` }
  }
}

/** For upkeep. Unknown transactions may also have begun withdrawals from known channels. */
export async function recover(channels: Channels): Promise<void> {
  // The rest of the upkeep reports an endpoint that fails.
  const search = await searchChannels(channels).catch(() => undefined)
  if (search?.wasNeeded === true)
    await tryEach(channels.list('requester'), async (channel) => await finishWithdrawal(channels, channel))
}

/** For steps that would strand a deposit that is still unknown. @throws WalletError, ChainError */
export async function requireAllChannels(channels: Channels): Promise<void> {
  const { problem } = await searchChannels(channels)
  if (problem !== undefined) throw refused(`money may be left on ${channels.saved.settings.chain}, since ${problem}`)
}

/** The chain has only a hash of a channel's peer ids. If one of these peers matches it, it can be asked for a refund. */
export function identifyProviders(channels: Channels, peers: readonly PeerId[]): void {
  for (const channel of channels.list('requester').filter(isAnonymous)) {
    const known = channels.known(channel)
    const { salt: _, ...addresses } = channel
    const named = peers
      .map((provider) => ({ ...addresses, requester: channels.options.self, provider }))
      .find((candidate) => isSameChannel(candidate, channel))
    if (known === undefined || named === undefined) continue
    known.channel = named
    channels.trySave()
  }
}
