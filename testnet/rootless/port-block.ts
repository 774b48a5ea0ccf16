/** Reserves ports of this host, so that tests can run at the same time. */
import { randomInt } from 'node:crypto'
import { createServer, type Server } from 'node:net'
import { TestnetError } from '../local/command.ts'

/** The blocks lie below the ephemeral ports, and below those of `freePort`. */
const FIRST_PORT = 12_000
const BLOCKS = 40
const PORTS_PER_BLOCK = 200

/** Ports that no other block has. An abstract socket is the reservation, so it also ends if this process is killed. */
export class PortBlock {
  readonly #reservation: Server
  readonly #first: number
  #next = 0

  /** @throws TestnetError ERR_TESTNET_PORTS if all blocks are reserved */
  constructor() {
    // A killed test can leave nodes that still listen, so the search does not always begin at the same block.
    const start = randomInt(BLOCKS)
    for (let step = 0; step < BLOCKS; step++) {
      this.#first = FIRST_PORT + ((start + step) % BLOCKS) * PORTS_PER_BLOCK
      this.#reservation = createServer().on('error', () => {})
      if (this.#reservation.listen(`\0swarm-test-ports-${this.#first}`).unref().listening) return
    }
    throw new TestnetError('ERR_TESTNET_PORTS', `all ${BLOCKS} blocks of ports are reserved: run fewer tests at once`)
  }

  /** Returns the first of `count` consecutive ports. At the end of the block, it begins again. */
  take(count = 1): number {
    if (this.#next + count > PORTS_PER_BLOCK) this.#next = 0
    const port = this.#first + this.#next
    this.#next += count
    return port
  }

  close(): void {
    this.#reservation.close()
  }
}
