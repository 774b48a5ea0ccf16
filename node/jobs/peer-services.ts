/** Lets the layers above `jobs/` open and accept connections between nodes, under a key of their own. */
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../protocol/messages/messages.ts'
import type { TransferClient } from '../files/transfer/client.ts'

export type PeerService = (connection: Duplex, from: PeerId) => void

export class PeerServices {
  readonly #client: Pick<TransferClient, 'service'>
  readonly #services = new Map<string, PeerService>()

  constructor(client: Pick<TransferClient, 'service'>) {
    this.#client = client
  }

  /** @throws TransferError `refused` if the peer does not serve the key */
  async open(peer: PeerId, key: string, signal: AbortSignal): Promise<Duplex> {
    return await this.#client.service(peer, key, signal)
  }

  /** Any peer of the network can reach the service, so it must check `from`. Returns a function that ends it. */
  serve(key: string, service: PeerService): () => void {
    this.#services.set(key, service)
    return () => void this.#services.delete(key)
  }

  admit(key: string, from: PeerId): ((connection: Duplex) => void) | undefined {
    const service = this.#services.get(key)
    return service && ((connection) => service(connection, from))
  }
}
