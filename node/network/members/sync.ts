/** The requests with which two nodes make their member lists equal. */
import type { Connection } from '@libp2p/interface'
import { wire } from '../../../proto/wire.ts'
import type { MemberList } from '../../../protocol/network/members/list.ts'
import { bytesOfId, idOfBytes, type NetworkId, type SignedRecord } from '../../../protocol/network/members/records.ts'
import { decoded, MessageError } from '../p2p/errors.ts'
import { type FrameLimits, readFrames, sendFrame } from '../p2p/frames.ts'

export const MEMBERS_PROTOCOL = '/swarm/members/1.0.0'

/** Room for the IDs of 400,000 records. */
export const SYNC_LIMITS: FrameLimits = { maxBytes: 8 * 2 ** 20, withinMs: 30_000 }
/** Verifying a page blocks the node for about 0.1 s. */
export const PAGE_RECORDS = 1000
const PAGE_BYTES = 2 ** 20
const MAX_ROUNDS = 500

export type SyncMessage = ReturnType<typeof wire.MemberSync.decode>
type SyncFields = Parameters<typeof wire.MemberSync.encode>[0]

/** @throws MessageError */
export function decodeSync(frame: Uint8Array): SyncMessage {
  const message = decoded(() => wire.MemberSync.decode(frame))
  if (Math.max(message.records.length, message.want.length) > PAGE_RECORDS) throw new MessageError('too many records')
  return message
}

async function request(connection: Connection, fields: SyncFields, stopped: AbortSignal): Promise<SyncMessage> {
  const signal = AbortSignal.any([stopped, AbortSignal.timeout(SYNC_LIMITS.withinMs)])
  const stream = await connection.newStream(MEMBERS_PROTOCOL, { signal })
  const abort = (): void => stream.abort(signal.reason as Error)
  signal.addEventListener('abort', abort)
  try {
    let response: SyncMessage | undefined
    await sendFrame(stream, wire.MemberSync.encode(fields).finish(), signal)
    await stream.close({ signal })
    await readFrames(stream, SYNC_LIMITS, async (frame) => void (response ??= decodeSync(frame)))
    if (response === undefined) throw new Error('it did not respond')
    return response
  } catch (error) {
    stream.abort(error as Error)
    throw error
  } finally {
    signal.removeEventListener('abort', abort)
  }
}

/** Asks a node that has upgraded which managed network it is in. */
export async function askNetworkId(connection: Connection, signal: AbortSignal): Promise<NetworkId> {
  return (await request(connection, {}, signal)).network
}

export interface SyncSide {
  list: MemberList
  /** Whether the other node may get the whole list. It is asked again after each response. */
  isWhole: () => boolean
  merge: (records: SignedRecord[]) => void
}

/**
 * Exchanges records until neither node gains any. Resolves with whether the other node then has all that it may get.
 * @param fresh records that it probably lacks, which saves a round
 */
export async function reconcile(
  connection: Connection,
  { list, isWhole, merge }: SyncSide,
  fresh: readonly SignedRecord[],
  signal: AbortSignal
): Promise<boolean> {
  let lacking = fresh
  let wanted: Uint8Array[] = []
  let previousGap = ''
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const whole = isWhole()
    const fields = { network: list.keys.id, whole, digest: list.share(whole).digest }
    const page = { records: pageOf(lacking), want: wanted.slice(0, PAGE_RECORDS) }
    const response = await request(connection, { ...fields, ...page }, signal)
    merge(list.decode(response.records))
    const share = list.share(response.whole && isWhole())
    if (response.digest === share.digest) return true
    // It had the same list until this node's changed a moment ago.
    if (response.digest === fields.digest && response.whole === whole) continue
    const theirs = new Set(response.have.map(idOfBytes))
    lacking = share.records.filter(({ id }) => !theirs.has(id))
    wanted = response.have.filter((id) => list.get(idOfBytes(id)) === undefined)
    const gap = `${lacking.length}/${wanted.length}`
    if (gap === previousGap) return lacking.length === 0
    previousGap = gap
  }
  return false
}

/** The response to a request whose records are merged already. */
export function respond(list: MemberList, request: SyncMessage, mayGetWhole: boolean): Uint8Array {
  const network = list.keys.id
  if (request.network !== network) return wire.MemberSync.encode({ network }).finish()
  const whole = request.whole && mayGetWhole
  const { records, digest } = list.share(whole)
  const wanted = new Set(request.want.map(idOfBytes))
  const isSame = request.digest === digest && request.whole === whole
  return wire.MemberSync.encode({
    network,
    whole,
    digest,
    records: pageOf(records.filter(({ id }) => wanted.has(id))),
    have: isSame ? [] : records.map(({ id }) => bytesOfId(id))
  }).finish()
}

function pageOf(records: readonly SignedRecord[]): Uint8Array[] {
  const page: Uint8Array[] = []
  let size = 0
  for (const { bytes } of records) {
    if (page.length === PAGE_RECORDS || size > PAGE_BYTES) break
    page.push(bytes)
    size += bytes.length
  }
  return page
}
