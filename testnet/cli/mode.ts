/** Chooses between network namespaces and loopback, for `swarm-testnet up` and the demo. */
import { processOutput } from '../../node/app/terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../node/app/terminal/question.ts'
import { isolationText, type SandboxSetting } from '../../node/core/offering/sandbox.ts'
import { SUGGESTED_COMMANDS } from '../../node/core/installation.ts'
import { TestnetError } from '../local/command.ts'
import { canCreateNamespaces, NAMESPACES_NEED } from '../local/namespaces.ts'
import type { TestnetOptions } from '../local/plan.ts'
import type { Testnet } from '../local/testnet.ts'

export interface ModeRequest {
  /** The value of `--sandbox`. */
  sandbox: SandboxSetting | undefined
  /** The values of the flags that need network namespaces, by flag. Undefined if a flag was not given. */
  namespaceFlags: Record<string, unknown>
  /** Whether the nodes would be behind NAT routers. */
  withNat: boolean
  json?: boolean
}

const RISK =
  'Without them, the nodes run on loopback with a weaker sandbox: the jobs that you submit may reach the internet and your local network, and at worst run any command as you.'

/** @throws TestnetError if this machine cannot do what was asked, or the user does not accept a weaker sandbox */
export async function chooseMode(request: ModeRequest): Promise<Pick<TestnetOptions, 'isLoopback' | 'sandbox'>> {
  const { sandbox, namespaceFlags, withNat, json = false } = request
  if (process.platform !== 'linux')
    throw new TestnetError(
      'ERR_TESTNET_ROOT',
      `a testnet has providers, which need Linux. The simulator runs here: ${SUGGESTED_COMMANDS.testnet} sim --help`
    )
  if (await canCreateNamespaces(withNat)) return sandbox === undefined ? {} : { sandbox }
  const refused = Object.keys(namespaceFlags).filter((flag) => namespaceFlags[flag] !== undefined)
  if (sandbox === 'full') refused.push('--sandbox full')
  if (refused.length > 0)
    throw new TestnetError(
      'ERR_TESTNET_ROOT',
      `${refused.join(', ')} cannot work without network namespaces. They need ${NAMESPACES_NEED}.`
    )
  if (sandbox === undefined) await requireConsent(json)
  return { isLoopback: true, sandbox: sandbox ?? 'auto' }
}

async function requireConsent(json: boolean): Promise<void> {
  const output = processOutput(json)
  const explanation = `Network namespaces need ${NAMESPACES_NEED}.\n${RISK}`
  const advice = 'add --sandbox auto to accept a weaker sandbox'
  if (!canAsk(output)) throw new TestnetError('ERR_TESTNET_ROOT', `${advice}.\n${explanation}`)
  output.err.line(explanation)
  const question = 'Start the testnet with a weaker sandbox? [y/N]'
  if ((await askConsent(output.err, question, YES_NO, false, new AbortController().signal)) !== true)
    throw new TestnetError('ERR_TESTNET_ROOT', `nothing was started; ${advice}`)
}

/** One line on what a testnet does not show. Undefined if it has namespaces, the full sandbox and WireGuard. */
export async function describeMode(testnet: Testnet): Promise<string | undefined> {
  const isolation = (await testnet.status(testnet.node(0)))?.provider.isolation
  if (isolation === undefined) return undefined
  const sandbox = `Sandbox: ${isolationText(isolation)}.`
  if (testnet.isLoopback) return `${sandbox} On loopback, NAT and WireGuard are not shown.`
  return isolation.network === 'wireguard' ? undefined : `${sandbox} WireGuard is not shown.`
}
