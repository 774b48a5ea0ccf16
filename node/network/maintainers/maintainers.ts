/** The node's view of the network file that its network's maintainers sign. Most networks have no maintainers. */
import type * as z from 'zod'
import { join } from 'node:path'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { NetworkRules } from '../../../protocol/network/file.ts'
import type { Exclusion, VerifyProof } from '../../../protocol/network/file-exclusions.ts'
import { type NetworkFileBundle, packFile, unpackFile } from '../../../protocol/network/file-wire.ts'
import type { Clock } from '../../core/clock.ts'
import type { Outside } from '../p2p/outside.ts'
import type { PublicDht } from '../p2p/public-dht/public-dht.ts'
import type { SwarmLibp2p } from '../p2p/swarm-libp2p.ts'
import type { PeerSource } from '../p2p/peer-source.ts'
import { NetworkFileError, problemText } from './errors.ts'
import { exchangeFiles, type FileExchange } from './exchange.ts'
import { NetworkFiles } from './network-files.ts'
import { createPublicCopies, type PublicCopies } from './public-copies.ts'
import { firstFiles } from './read-file.ts'
import { seedSource } from './seeds.ts'
import type { ExclusionSchema, NetworkFileSchema } from '../schema.ts'

export interface MaintainersOptions {
  network: string
  /** The path from `--network-file`. */
  networkFile?: string | undefined
  folder: string
  /**
   * The policy on contacting third-party hosts (`outside.ts`). If `closed` is set, they are not contacted by default.
   */
  outside: Pick<Outside, 'closed'>
  /** For tests: replaces the network files that ship with Swarm. */
  shipped?: (network: string) => NetworkFileBundle[]
  verify: Verify
  verifyProof: VerifyProof
  clock: Clock
  /** Called if a network file cannot be saved to disk. */
  onUnwritten: (reason: string) => void
  /** Whether this machine's owner has explicitly allowed the peer, which overrides the maintainers' exclusions. */
  isWelcome: (peer: PeerId) => boolean
}

export type ExclusionView = z.infer<typeof ExclusionSchema>

/** An exclusion in API responses and `--json` output. */
export function viewExclusion({ peer, why, untilMs, proof }: Exclusion): ExclusionView {
  return { peer, why, untilAt: untilMs, isProven: proof !== undefined }
}

/** The network file in status output. */
export type NetworkFileView = z.infer<typeof NetworkFileSchema>

export class Maintainers {
  readonly #options: MaintainersOptions
  readonly #files: NetworkFiles | undefined
  #exchange: FileExchange | undefined
  #copies: PublicCopies | undefined

  /** @throws NetworkFileError if the file in the settings cannot be used */
  constructor(options: MaintainersOptions) {
    this.#options = options
    const { clock, verify, verifyProof, onUnwritten } = options
    const [trusted, ...more] = firstFiles(options, verify)
    if (trusted === undefined) return
    const folder = join(options.folder, 'network-files')
    this.#files = new NetworkFiles({
      folder,
      trusted,
      more,
      verify,
      verifyProof,
      onUnwritten,
      wallMs: () => clock.wallMs()
    })
  }

  /** Whether this network has maintainers, which makes it publicly discoverable. */
  get isOpen(): boolean {
    return this.#files !== undefined
  }

  /**
   * Discovery through the network file's bootstrap nodes (`seeds`). Those that ship with Swarm are third-party hosts,
   * so tests and tools do not get them. Those from an explicit `--network-file` are always used.
   */
  sources(dht: PublicDht | undefined, isPublic: () => boolean): PeerSource[] {
    const files = this.#files
    const { networkFile, outside } = this.#options
    if (files === undefined || (networkFile === undefined && outside.closed !== undefined)) return []
    const { verify } = this.#options
    this.#copies = dht && createPublicCopies({ dht, files, verify, isPublic })
    return [seedSource(() => files.newest.seeds), ...(this.#copies === undefined ? [] : [this.#copies.source])]
  }

  /** Watches the node's connections. To be called before it starts. */
  attach(node: SwarmLibp2p): void {
    if (this.#files !== undefined) this.#exchange = exchangeFiles(node, this.#files)
  }

  async start(): Promise<void> {
    await this.#exchange?.start()
    this.#copies?.start()
  }

  async stop(): Promise<void> {
    this.#copies?.stop()
    await this.#exchange?.stop()
  }

  /** False if the maintainers have excluded the peer and the owner has not allowed it. */
  mayDial(peer: PeerId): boolean {
    return this.#files?.isExcluded(peer) !== true || this.#options.isWelcome(peer)
  }

  /** The excluded peers, whose jobs are refused, minus those that the owner allows. */
  excludedExcept(allowedPeers: readonly PeerId[]): PeerId[] {
    const peers = this.#files?.exclusions.map(({ peer }) => peer) ?? []
    return peers.filter((peer) => !allowedPeers.includes(peer))
  }

  /** The network-wide rules. */
  get rules(): NetworkRules | undefined {
    return this.#files?.newest.rules
  }

  onChange(listener: () => void): void {
    this.#files?.onChange(listener)
  }

  get view(): NetworkFileView | undefined {
    if (this.#files === undefined) return undefined
    const { version, madeAt, endsAt, keepers, threshold, seeds } = this.#files.newest
    const exclusions = this.#files.exclusions.map(viewExclusion)
    const withheld = this.#exchange?.withheld()
    return { version, madeAt, endsAt, keepers, threshold, seeds, exclusions, ...(withheld && { withheld }) }
  }

  get warnings(): string[] {
    const { view } = this
    if (view === undefined) return []
    const { version, endsAt, withheld } = view
    const isExpired = endsAt < this.#options.clock.wallMs()
    return [
      ...(isExpired
        ? [
            `version ${version} of the network file expired on ${new Date(endsAt).toISOString().slice(0, 10)}, and its maintainers have not published a newer one. The network keeps working; check for a Swarm update, or ask the maintainers`
          ]
        : []),
      ...(withheld === undefined
        ? []
        : [
            `${withheld.peers} peers have version ${withheld.version} of the network file, but no peer sends this node the version after ${version}. Ask a network maintainer for it, and start the node with --network-file FILE`
          ])
    ]
  }

  /** Serializes the newest version for export. @throws NetworkFileError if this network has none */
  pack(): Uint8Array {
    return packFile(this.#requireFiles().parcel)
  }

  #requireFiles(): NetworkFiles {
    if (this.#files !== undefined) return this.#files
    const { network } = this.#options
    throw new NetworkFileError(
      `the network ${network} has no maintainers known to this node: start the node with --network-file FILE`
    )
  }

  /** Imports a network file from the owner, and propagates it to peers. @throws NetworkFileError */
  publish(packed: Uint8Array): NetworkFileView {
    const files = this.#requireFiles()
    const bundle = unpackFile(packed)
    const problem = 'file' in bundle ? this.#import(files, bundle) : problemText(bundle)
    if (problem !== undefined) throw new NetworkFileError(`this network file cannot be used: ${problem}`)
    return this.view as NetworkFileView
  }

  /** Republishing the newest version is allowed, because it can supply a missing exclusion list. */
  #import(files: NetworkFiles, bundle: NetworkFileBundle): string | undefined {
    const isSame = Buffer.from(bundle.bytes).equals(files.parcel.bytes)
    if (!isSame) return files.take([bundle])
    if (bundle.list !== undefined) files.takeList(bundle.list)
    return undefined
  }
}
