/**
 * The chain `local` for tests: anvil, with the code of _contracts.sol at the fixed addresses. `TEST_CONTRACTS` may name
 * a JSON file with other runtime code for `Settlement`, `Collector` or `Token`, such as that of the real contracts.
 */
import { spawn } from 'node:child_process'
import { hash, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Address } from '../../../protocol/messages/payment.ts'
import { within } from '../waiting.ts'
import { CHAINS, COLLECTOR, SETTLEMENT } from './chains.ts'
import { hex, Rpc } from './rpc.ts'

const require = createRequire(import.meta.url)
const TOKEN = CHAINS.local.token.address
const ADDRESSES = { Settlement: SETTLEMENT, Collector: COLLECTOR, Token: TOKEN }
const MINT = '0x40c10f19'
const BALANCE_OF = '0x70a08231'

export interface Anvil {
  url: string
  /** Adds tokens, and sets the address's ETH to 1. */
  fund: (address: Address, micro: number) => Promise<void>
  tokensOf: (address: Address) => Promise<number>
  /** Advances the chain's clock. */
  skip: (ms: number) => Promise<void>
  call: (method: string, ...params: unknown[]) => Promise<unknown>
  close: () => Promise<void>
}

interface SolcOutput {
  errors?: Array<{ severity: string; formattedMessage: string }>
  contracts: { main: Record<string, { evm: { deployedBytecode: { object: string } } }> }
}

function readCode(file: string): Record<string, string> {
  return JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>
}

/** Cached, since the compiler takes seconds to load. */
function compiled(): Record<string, string> {
  const content = readFileSync(join(import.meta.dirname, '_contracts.sol'), 'utf8')
  const settings = { evmVersion: 'cancun', outputSelection: { main: { '*': ['evm.deployedBytecode.object'] } } }
  const input = JSON.stringify({ language: 'Solidity', sources: { main: { content } }, settings })
  const cache = join(require.resolve('solc'), '../../.cache/contracts', `${hash('sha256', input)}.json`)
  if (existsSync(cache)) return readCode(cache)
  const solc = require('solc') as { compile: (input: string) => string }
  const { errors, contracts } = JSON.parse(solc.compile(input)) as SolcOutput
  const error = errors?.find(({ severity }) => severity === 'error')
  if (error !== undefined) throw new Error(error.formattedMessage)
  const code = Object.entries(contracts.main).map(([name, { evm }]) => [name, `0x${evm.deployedBytecode.object}`])
  const draft = `${cache}.${randomUUID()}`
  mkdirSync(dirname(cache), { recursive: true })
  writeFileSync(draft, JSON.stringify(Object.fromEntries(code)))
  renameSync(draft, cache)
  return readCode(cache)
}

function word(value: string | number): string {
  return BigInt(value).toString(16).padStart(64, '0')
}

export async function startAnvil({ host = '127.0.0.1', port = 0 } = {}): Promise<Anvil> {
  const replacements = process.env['TEST_CONTRACTS']
  const code = { ...compiled(), ...(replacements === undefined ? {} : readCode(replacements)) }
  const platform = `${process.platform}-${process.arch === 'x64' ? 'amd64' : process.arch}`
  const program = require.resolve(`@foundry-rs/anvil-${platform}/bin/anvil`)
  // The shell ends anvil when its input closes, so that a killed test leaves no process behind.
  const script = '"$@" & exec >&-; read _; kill -9 $!; wait'
  const args = [program, '--host', host, '--port', String(port), '--accounts', '1']
  const child = spawn('sh', ['-c', script, 'sh', ...args], { stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  const listening = Promise.withResolvers<string | undefined>()
  createInterface(child.stdout)
    .on('line', (line) => line.startsWith('Listening on ') && listening.resolve(`http://${line.split(' ')[2]}`))
    .on('close', () => listening.resolve(undefined))
  try {
    const url = await within(60_000, listening.promise)
    if (url === undefined) throw new Error('anvil did not start')
    const rpc = new Rpc({ rpcUrl: url, env: {}, timeoutMs: 60_000 })
    for (const [name, address] of Object.entries(ADDRESSES)) await rpc.call('anvil_setCode', address, code[name])
    await rpc.call('evm_mine')
    const [from] = (await rpc.call('eth_accounts')) as string[]
    return {
      url,
      async fund(address, micro) {
        await rpc.call('anvil_setBalance', address, hex(10n ** 18n))
        await rpc.call('eth_sendTransactionSync', { from, to: TOKEN, data: MINT + word(address) + word(micro) })
      },
      tokensOf: async (address) =>
        Number(await rpc.number('eth_call', { to: TOKEN, data: BALANCE_OF + word(address) }, 'latest')),
      async skip(ms) {
        await rpc.call('evm_increaseTime', Math.ceil(ms / 1000))
        await rpc.call('evm_mine')
      },
      call: async (method, ...params) => await rpc.probe(method, ...params),
      async close() {
        rpc.close()
        child.stdin.end()
        await exited
      }
    }
  } catch (error) {
    child.stdin.end()
    throw error
  }
}
