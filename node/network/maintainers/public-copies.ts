/**
 * Stores the network file in the public DHT, for nodes whose bootstrap nodes were all replaced while they were offline.
 * A maintainer's signature of the file is also a valid BEP 44 signature, so any node can republish it while the
 * maintainers are offline.
 */
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { dhtSaltOf, signaturesOf, type SignedFile } from '../../../protocol/network/file.ts'
import { keyOfPeer, readFile } from '../../../protocol/network/file-wire.ts'
import type { PublicDht } from '../p2p/public-dht/public-dht.ts'
import type { PeerSource } from '../p2p/peer-source.ts'
import type { NetworkFiles } from './network-files.ts'
import { seedAddress } from './seeds.ts'

/** DHT nodes expire a value after 2 h. */
const REPUBLISH_MS = 3_600_000
/** A node that has missed more versions must get them from peers, or from a newer release. */
const MAX_REPUBLISHED = 8
/** Gives the known bootstrap nodes a head start, because this source queries third-party hosts. */
const DELAY_MS = 3000

export type PublicCopies = ReturnType<typeof createPublicCopies>

export interface PublicCopiesOptions {
  dht: Pick<PublicDht, 'put' | 'get'>
  files: NetworkFiles
  verify: Verify
  /** Only publicly reachable nodes republish, because they tend to be long-lived. */
  isPublic: () => boolean
}

export function createPublicCopies({ dht, files, verify, isPublic }: PublicCopiesOptions) {
  let timer: NodeJS.Timeout | undefined

  /** Fetches each maintainer's signed copy of a version. */
  const fetchCopies = async (maintainers: readonly PeerId[], version: number): Promise<SignedFile[]> => {
    const salt = new TextDecoder().decode(dhtSaltOf(files.newest.network, version))
    const values = await Promise.all(
      maintainers.map(
        async (maintainer) => await dht.get(keyOfPeer(maintainer) ?? new Uint8Array(), salt).catch(() => undefined)
      )
    )
    return values
      .map((value) => value && readFile(new Uint8Array(value.value), [new Uint8Array(value.signature)]))
      .filter((read) => read !== undefined && 'file' in read)
  }
  const fetch = async (): Promise<void> => {
    for (;;) {
      const { keepers: maintainers, version } = files.newest
      const signed = await fetchCopies(maintainers, version + 1)
      // Maintainers may have signed different contents, so each variant is verified with its own signatures.
      const copiesByContent = Map.groupBy(signed, ({ bytes }) => Buffer.from(bytes).toString('base64'))
      for (const identicalCopies of copiesByContent.values()) {
        const [first] = identicalCopies as [SignedFile, ...SignedFile[]]
        const newMaintainers = first.file.keepers.filter((maintainer) => !maintainers.includes(maintainer))
        const extraCopies = (await fetchCopies(newMaintainers, version + 1)).filter(({ bytes }) =>
          Buffer.from(bytes).equals(first.bytes)
        )
        files.take([
          { ...first, signatures: [...identicalCopies, ...extraCopies].flatMap(({ signatures }) => signatures) }
        ])
      }
      if (files.newest.version === version) return
    }
  }
  const store = async (): Promise<void> => {
    for (const { signed, before } of files.last(MAX_REPUBLISHED)) {
      const maintainers = [...new Set([...signed.file.keepers, ...before])]
      const salt = new TextDecoder().decode(dhtSaltOf(signed.file.network, signed.file.version))
      const copies = [...signaturesOf(signed, maintainers, verify)].map(async ([maintainer, signature]) => {
        const publicKey = keyOfPeer(maintainer) ?? new Uint8Array()
        await dht.put({ publicKey, salt, seq: signed.file.version, value: signed.bytes, signature })
      })
      await Promise.all(copies)
    }
  }
  const republish = (): void => {
    // A failure is retried at the next interval.
    if (isPublic()) void store().catch(() => undefined)
  }
  files.onChange((isNewer) => isNewer && timer !== undefined && republish())
  /** Discovers the bootstrap nodes of versions that this node does not have yet. */
  const source: PeerSource = {
    // The status reports this name as `joining.through.source`.
    name: 'newer seeds in the public DHT',
    delayMs: DELAY_MS,
    find: async (onFound) => {
      const { version } = files.newest
      await fetch()
      if (files.newest.version > version) for (const seed of files.newest.seeds) onFound(seedAddress(seed))
    }
  }

  return {
    source,
    /** Fetches all newer versions from the DHT. */
    fetch,
    /** Stores the last versions once. */
    store,
    start: (): void => {
      timer = setInterval(republish, REPUBLISH_MS)
      timer.unref()
    },
    stop: () => clearInterval(timer)
  }
}
