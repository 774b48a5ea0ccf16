/**
 * Copies of the network file in the public DHT, for nodes whose seeds have all gone while they were away. A maintainer's signature of
 * a file is also what the DHT wants for a value under that maintainer's key. So any node can store it, and no maintainer has to be there.
 */
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { publicNameOf, signaturesOf, type SignedFile } from '../../../protocol/network/file.ts'
import { keyOfPeer, readFile } from '../../../protocol/network/file-wire.ts'
import type { PublicDht } from '../p2p/public-dht/public-dht.ts'
import type { PeerSource } from '../p2p/peer-source.ts'
import type { NetworkFiles } from './network-files.ts'
import { seedAddress } from './seeds.ts'

/** Holders forget a value after 2 h. */
const REPUBLISH_MS = 3_600_000
/** Most versions that are repeated. Whoever has missed more needs peers for them, or a newer Swarm. */
const MAX_REPUBLISHED = 8
/** Seeds that work are found sooner, and this asks machines of strangers. */
const DELAY_MS = 3000

export type PublicCopies = ReturnType<typeof createPublicCopies>

export interface PublicCopiesOptions {
  dht: Pick<PublicDht, 'put' | 'get'>
  files: NetworkFiles
  verify: Verify
  /** Whether others can reach this node. Only such nodes repeat the file, since they stay. */
  isPublic: () => boolean
}

export function createPublicCopies({ dht, files, verify, isPublic }: PublicCopiesOptions) {
  let timer: NodeJS.Timeout | undefined

  /** What these maintainers have signed as this version. */
  const ask = async (maintainers: readonly PeerId[], version: number): Promise<SignedFile[]> => {
    const salt = new TextDecoder().decode(publicNameOf(files.newest.network, version))
    const found = await Promise.all(
      maintainers.map(
        async (maintainer) => await dht.get(keyOfPeer(maintainer) ?? new Uint8Array(), salt).catch(() => undefined)
      )
    )
    return found
      .map((value) => value && readFile(new Uint8Array(value.value), [new Uint8Array(value.signature)]))
      .filter((read) => read !== undefined && 'file' in read)
  }
  const fetch = async (): Promise<void> => {
    for (;;) {
      const { keepers: maintainers, version } = files.newest
      const signed = await ask(maintainers, version + 1)
      // One maintainer may have stored something else, so each text is looked at with the signatures that it has.
      const texts = Map.groupBy(signed, ({ bytes }) => Buffer.from(bytes).toString('base64'))
      for (const same of texts.values()) {
        const [first] = same as [SignedFile, ...SignedFile[]]
        const joined = first.file.keepers.filter((maintainer) => !maintainers.includes(maintainer))
        const more = (await ask(joined, version + 1)).filter(({ bytes }) => Buffer.from(bytes).equals(first.bytes))
        files.take([{ ...first, signatures: [...same, ...more].flatMap(({ signatures }) => signatures) }])
      }
      if (files.newest.version === version) return
    }
  }
  const store = async (): Promise<void> => {
    for (const { signed, before } of files.last(MAX_REPUBLISHED)) {
      const maintainers = [...new Set([...signed.file.keepers, ...before])]
      const salt = new TextDecoder().decode(publicNameOf(signed.file.network, signed.file.version))
      const copies = [...signaturesOf(signed, maintainers, verify)].map(async ([maintainer, signature]) => {
        const publicKey = keyOfPeer(maintainer) ?? new Uint8Array()
        await dht.put({ publicKey, salt, seq: signed.file.version, value: signed.bytes, signature })
      })
      await Promise.all(copies)
    }
  }
  const republish = (): void => {
    // A DHT that does not answer is no fault of this node, and it is asked again.
    if (isPublic()) void store().catch(() => undefined)
  }
  files.onChange((isNewer) => isNewer && timer !== undefined && republish())
  /** Finds seeds of versions that this node does not have yet. */
  const source: PeerSource = {
    // The status reports this name as `joining.through.source`.
    name: 'newer seeds in the public DHT',
    delayMs: DELAY_MS,
    find: async (found) => {
      const { version } = files.newest
      await fetch()
      if (files.newest.version > version) for (const seed of files.newest.seeds) found(seedAddress(seed))
    }
  }

  return {
    source,
    /** Takes all newer versions that the DHT has. */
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
