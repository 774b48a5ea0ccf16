/** Reserves blocks of ports on this host, so that tests can run in parallel. */
import { randomInt } from 'node:crypto'
import { createServer, type Server } from 'node:net'
import { TestnetError } from '../local/command.ts'

/** The blocks lie below the ephemeral ports, and below those that the test helper `freePort` returns. */
const FIRST_PORT = 12_000
const BLOCKS = 40
const PORTS_PER_BLOCK = 200

/**
 * An exclusive block of ports. The reservation is an abstract Unix socket, so it is released even if this process is
 * killed.
 */
export class PortBlock {
  readonly #reservation: Server
  readonly #first: number
  #next = 0

  /** @throws TestnetError ERR_TESTNET_PORTS if all blocks are reserved */
  constructor() {
    // Start at a random block, since a killed test can leave nodes that are still listening.
    const start = randomInt(BLOCKS)
    for (let step = 0; step < BLOCKS; step++) {
      this.#first = FIRST_PORT + ((start + step) % BLOCKS) * PORTS_PER_BLOCK
      this.#reservation = createServer().on('error', () => {})
      if (this.#reservation.listen(`\0swarm-test-ports-${this.#first}`).unref().listening) return
    }
    throw new TestnetError('ERR_TESTNET_PORTS', `all ${BLOCKS} blocks of ports are reserved: run fewer tests at once`)
  }

  /** Returns the first of `count` consecutive ports. Wraps around at the end of the block. */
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
