/** Scans the chain for deposits that wallet.json lacks, for example after a restore from an old backup. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isAnonymous, isSameChannel, type SearchCursor } from '../../core/chain/index.ts'
import { type Channels, type Search, tryEach } from './channels.ts'
import { finishWithdrawal } from './deposits.ts'
import { refused } from './errors.ts'

/** A long search runs in time slices, so that it blocks neither claims nor commands. */
const SLICE_MS = 5_000

const INCOMPLETE_MESSAGE = "the search for this wallet's deposits is incomplete"
const CONTINUE_HINT = '`swarm wallet withdraw` continues it'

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
  return (await unsearchedHead(channels)) === undefined ? undefined : `${INCOMPLETE_MESSAGE}: ${CONTINUE_HINT}`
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
        const problem = `${INCOMPLETE_MESSAGE} (${leftBlocks} blocks are left): ${CONTINUE_HINT}`
        return { wasNeeded: true, problem, leftBlocks }
      }
    }
    return { wasNeeded: true }
  } catch (error) {
    const advice = `${CONTINUE_HINT}, and needs an endpoint that serves eth_getLogs`
    return { wasNeeded: true, problem: `${INCOMPLETE_MESSAGE} (${(error as Error).message}): ${advice}` }
  }
}

/**
 * Continues the search during periodic maintenance. If the wallet has unrecorded transactions, also checks all of its
 * deposits, since those transactions may have started withdrawals from known channels.
 */
export async function recover(channels: Channels): Promise<void> {
  // Other maintenance steps report a failing endpoint.
  const search = await searchChannels(channels).catch(() => undefined)
  if (search?.wasNeeded === true)
    await tryEach(channels.list('requester'), async (channel) => await finishWithdrawal(channels, channel))
}

/**
 * Throws unless the search is complete. Call this before a step that would strand an undiscovered deposit.
 * @throws WalletError, ChainError
 */
export async function requireAllChannels(channels: Channels): Promise<void> {
  const { problem } = await searchChannels(channels)
  if (problem !== undefined) throw refused(`money may be left on ${channels.saved.settings.chain}, since ${problem}`)
}

/**
 * Identifies the providers of channels that were found on the chain, so that refunds can be requested. The chain has
 * only a hash of a channel's peer IDs, so each of `peers` is tried against it.
 */
export function identifyProviders(channels: Channels, peers: readonly PeerId[]): void {
  for (const channel of channels.list('requester').filter(isAnonymous)) {
    const record = channels.known(channel)
    const { salt: _, ...addresses } = channel
    const identified = peers
      .map((provider) => ({ ...addresses, requester: channels.options.self, provider }))
      .find((candidate) => isSameChannel(candidate, channel))
    if (record === undefined || identified === undefined) continue
    record.channel = identified
    channels.trySave()
  }
}
