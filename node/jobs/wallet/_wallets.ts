/** Wallets on a local chain, with a test in the place of the state machines. */
import { EventEmitter, once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Report } from '../../../protocol/inputs.ts'
import type { Channel, ChannelEffect, IncomingChannel, OutgoingChannel } from '../../../protocol/payment/channel.ts'
import { type Anvil, startAnvil } from '../../core/chain/_anvil.ts'
import type { RefundStatus } from './refund-request.ts'
import { Wallet } from './wallet.ts'

/** An example of EIP-55. */
export const PAYOUT = '0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed'

export class Side {
  readonly dataDir: string = mkdtempSync(join(tmpdir(), 'swarm-wallet-'))
  readonly events: SwarmEvent[] = []
  readonly #emitter = new EventEmitter()
  wallet!: Wallet
  nowAt: number = Date.UTC(2027, 0, 31, 12)
  incoming: IncomingChannel[] = []
  outgoing: OutgoingChannel[] = []
  isInUse = false
  self = 'ben'
  isEphemeral = false
  peers: string[] = []
  askRefund: (channel: Channel) => Promise<RefundStatus> = () => Promise.resolve('offline')

  static async open(t: ExecutionContext): Promise<Side> {
    const side = new Side()
    await side.#start()
    t.teardown(async () => {
      await side.wallet.close()
      rmSync(side.dataDir, { recursive: true, force: true })
    })
    return side
  }

  async #start(): Promise<void> {
    this.wallet = await Wallet.open({
      dataDir: this.dataDir,
      self: this.self,
      isEphemeral: this.isEphemeral,
      now: () => this.nowAt,
      incoming: () => this.incoming,
      outgoing: () => this.outgoing,
      isInUse: () => this.isInUse,
      report: (report) => void this.#emitter.emit(report.type, report),
      emit: (event) => {
        this.events.push(event)
        this.#emitter.emit(event.event, event)
      }
    })
    this.wallet.connect({ askRefund: async (channel) => await this.askRefund(channel), peers: () => this.peers })
    this.wallet.start()
    await this.wallet.upkeep()
  }

  async restart(): Promise<void> {
    await this.wallet.close()
    await this.#start()
  }

  get address(): string {
    return this.wallet.info!.address
  }

  /** Resolves with the next report or event of this name. */
  async next(name: string): Promise<Report | SwarmEvent> {
    return ((await once(this.#emitter, name)) as [Report | SwarmEvent])[0]
  }

  async run(effect: ChannelEffect, until: string): Promise<Report | SwarmEvent> {
    const next = this.next(until)
    this.wallet.handle(effect)
    return await next
  }
}

export interface Pair {
  anvil: Anvil
  payer: Side
  provider: Side
  channel: Channel
  /** The total that the provider has earned. The voucher is a little higher. */
  earn: (micro: number) => void
}

/** The payer has deposited 1 of its 5 tokens. */
export async function openPair(t: ExecutionContext): Promise<Pair> {
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  const payer = await Side.open(t)
  const provider = await Side.open(t)
  await payer.wallet.setup({ chain: 'local', rpc: anvil.url })
  await provider.wallet.setup({ chain: 'local', rpc: anvil.url, payout: PAYOUT })
  await anvil.fund(payer.address, 5_000_000)
  await anvil.fund(provider.address, 0)
  await Promise.all([payer.wallet.upkeep(), provider.wallet.upkeep()])
  const channel = {
    chain: 'local',
    requester: 'anna',
    provider: 'ben',
    payer: payer.address,
    ...provider.wallet.info!.payee!
  }
  await payer.run({ type: 'fundChannel', channel, balanceMicro: 1_000_000 }, 'channelRead')
  await provider.run({ type: 'readChannel', channel }, 'channelRead')
  await Promise.all([payer.wallet.upkeep(), provider.wallet.upkeep()])
  const earn = (micro: number): void => {
    provider.incoming = [{ channel, voucher: payer.wallet.vouchers.sign(channel, micro + 7)!, earnedMicro: micro }]
    payer.outgoing = [{ channel, signedMicro: micro + 7, owedMicro: micro }]
  }
  return { anvil, payer, provider, channel, earn }
}
