/**
 * One-time setup prompts: who may run jobs on this machine, whether to join the open network, and whether the node
 * should drop root. A setting changes only if the user answers.
 */
import { existsSync } from 'node:fs'
import { type Config, configFileOf, type LoadedConfig, patchConfigFile } from '../../../core/config/index.ts'
import { chooseNetwork, peersFolder } from '../../../core/networks/networks.ts'
import { EVERYBODY, FRIENDS, ME } from '../../../core/offering/allowed.ts'
import { OPEN_NETWORK, DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { isConfinedByDefault } from '../../daemon/confinable.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { waitForFirstPeer } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import type { NodeLocation } from '../../connection/connect.ts'
import type { Output, Sink } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'
import { enterNetwork } from './enter.ts'
import { noPeersHint, OPEN_NETWORK_NOTICE } from './open.ts'
import { askAudience } from '../../terminal/audience-question.ts'
import { ANYONE } from '../../../core/text/only.ts'
import { parseRule } from '../../../jobs/people/audience-rules.ts'

/**
 * An unanswered prompt times out, so that a node started by a script in an unattended terminal still starts with the
 * defaults.
 */
const PROMPT_TIMEOUT_MS = 60_000

/** Dependencies that tests replace. */
interface PromptDeps {
  ask: typeof askConsent
  /** Whether this machine can host jobs at all. */
  canOffer: boolean
  /** Tests whether jobs and GPUs work if the node runs confined. Resolves with the problem, or undefined on success. */
  tryConfined: (config: Config) => Promise<string | undefined>
}
const DEFAULT_DEPS: PromptDeps = {
  ask: askConsent,
  canOffer: process.platform === 'linux' && process.getuid?.() === 0,
  tryConfined: async (config) => await (await import('../../daemon/confined-trial.ts')).tryConfined(config)
}

/** Prompts before a node's first start. Returns true if an answer was saved to config.json. */
export async function askBeforeStart(
  err: Sink,
  { config, sources }: LoadedConfig,
  deps: PromptDeps = DEFAULT_DEPS
): Promise<boolean> {
  const { ask, canOffer } = deps
  // Never prompt for a node that has run before, since it may be restarting unattended.
  if (existsSync(peersFolder(config.dataDir, config.network))) return false
  const isProvider = canOffer && config.offer && config.sandbox === 'full'
  const shouldAskAllow = isProvider && sources.allow === 'default'
  const allowChoice = shouldAskAllow ? await askWhoMayRunJobs(err, ask) : undefined
  // An empty list is the stored form of "friends".
  if (allowChoice !== undefined)
    patchConfigFile(configFileOf(config.dataDir), { allow: allowChoice === FRIENDS ? [] : [allowChoice] })
  if (shouldAskAllow && allowChoice === undefined) return false
  const shouldAskNetwork = isNetworkUnconfigured({ config, sources })
  const allowsEveryone = canOffer && (allowChoice ?? config.allow).includes(EVERYBODY)
  const network = shouldAskNetwork ? await askJoinOpenNetwork(err, ask, allowsEveryone) : undefined
  if (network !== undefined) chooseNetwork(config.dataDir, network)
  // Offer confinement only if the user answered the previous prompt, so that a script that passes flags for the others
  // is not blocked.
  const isAttended = (shouldAskNetwork ? network : allowChoice) !== undefined
  const chosen = { ...config, allow: allowChoice === undefined ? config.allow : [allowChoice] }
  if (isAttended && isProvider && config.confine === undefined && !isConfinedByDefault(chosen))
    await offerConfinement(err, config, deps)
  return allowChoice !== undefined || network !== undefined
}

/** If the running node has no peers, offers to join the open network. */
export async function askIfAlone(invocation: Invocation<object>, node: NodeLocation, client: ApiClient): Promise<void> {
  const { output } = invocation
  // With SWARM_ON the node is on another machine, and its network is chosen there.
  if (invocation.env['SWARM_ON'] || !isNetworkUnconfigured(node)) return
  const { peers } = await responseJson(client.peers.$get())
  const { network, provider } = await responseJson(client.status.$get())
  if (peers.length > 0 || network !== DEFAULT_NETWORK) return
  const chosenNetwork = await askJoinOpenNetwork(
    output.err,
    askConsent,
    provider.settings.offering && provider.settings.allow.includes(EVERYBODY)
  )
  if (chosenNetwork === DEFAULT_NETWORK) chooseNetwork(node.dataDir, chosenNetwork)
  if (chosenNetwork !== OPEN_NETWORK) return
  await enterNetwork(invocation, { name: OPEN_NETWORK })
  await askDefaultAudience(client, output)
  await waitForFirstPeer(client, output.err)
  const status = await responseJson(client.status.$get())
  if (status.connectedPeers === 0) output.err.line(noPeersHint(status))
}

/**
 * In the open network, whose default includes strangers, asks which providers may run the user's jobs, unless that is
 * already set. Then prints the setting in effect.
 */
export async function askDefaultAudience(client: ApiClient, output: Output, mayAsk = true): Promise<void> {
  const { err } = output
  if ((await responseJson(client.status.$get())).network !== OPEN_NETWORK) return
  let { only } = await responseJson(client.privacy.$get())
  const title = "Whose machines may run your jobs? Their owners can read a job's code, data and variables."
  const chosen = only === '' && mayAsk && canAsk(output) ? await askAudience(err, title, PROMPT_TIMEOUT_MS) : undefined
  if (chosen !== undefined) ({ only } = await responseJson(client.privacy.$put({ json: { only: chosen } })))
  err.line(
    parseRule(only || ANYONE) === undefined
      ? 'your jobs may go to strangers, who can read their code, data, variables and local paths; to restrict them: swarm only friends, or --only for one job'
      : `jobs without --only are restricted to: ${only}; to change that: swarm only mine, friends or anyone`
  )
}

function isNetworkUnconfigured({ config, sources }: Pick<LoadedConfig, 'config' | 'sources'>): boolean {
  return sources.network === 'default' && config.bootstrap.length === 0
}

async function askWhoMayRunJobs(err: Sink, ask: typeof askConsent): Promise<string | undefined> {
  err.line(err.colors.bold('Who can run jobs on this machine? You always can.'))
  err.line('  1  only me')
  err.line('  2  friends, whom you invite with `swarm invite NAME`')
  err.line("  3  everyone in this node's network; each job runs in a sandbox, isolated from your files")
  const choices = { 1: ME, 2: FRIENDS, 3: EVERYBODY, me: ME, friends: FRIENDS, everyone: EVERYBODY }
  const allowChoice = await ask(err, '1, 2 or 3? [2]', choices, FRIENDS, AbortSignal.timeout(PROMPT_TIMEOUT_MS))
  const changeHint = 'to change that later: swarm provider set --allow me, friends or everyone'
  err.line(allowChoice === undefined ? `no answer: using the default, friends; ${changeHint}` : changeHint)
  return allowChoice
}

async function offerConfinement(err: Sink, config: Config, { ask, tryConfined }: PromptDeps): Promise<void> {
  err.line()
  err.line('testing whether jobs and GPUs work if the node gives up root …')
  const problem = await tryConfined(config)
  if (problem !== undefined) return err.line(`the node keeps root: ${problem}`)
  err.line(err.colors.bold('Confine the node?'))
  err.line('  It then runs without root, and sees only those of your directories that your own jobs name.')
  const confine = await ask(err, 'Yes or no? [Y/n]', YES_NO, true, AbortSignal.timeout(PROMPT_TIMEOUT_MS))
  // A no is not saved, because `false` would later let the node serve strangers as root.
  if (confine === true) patchConfigFile(configFileOf(config.dataDir), { confine })
  const changeHint = `to change that later: swarm config ${confine === true ? 'unset confine' : 'set confine true'}`
  err.line(confine === undefined ? `no answer: the node keeps root; ${changeHint}` : changeHint)
}

/** Returns the chosen network, or undefined if there was no answer. */
async function askJoinOpenNetwork(
  err: Sink,
  ask: typeof askConsent,
  allowsEveryone: boolean
): Promise<string | undefined> {
  err.line()
  err.line(err.colors.bold('Join the open network?'))
  for (const line of OPEN_NETWORK_NOTICE) err.line(`  ${line}`)
  if (allowsEveryone) err.line('  This machine now accepts jobs from everyone, so strangers could run jobs here.')
  err.line(
    '  Otherwise, this node connects to machines on the local network and to those whose invitation or address you have.'
  )
  const timeout = AbortSignal.timeout(PROMPT_TIMEOUT_MS)
  const wantsToJoin = await ask(err, 'Yes or no? [y/N]', YES_NO, false, timeout)
  const changeHint = `to change that later: ${wantsToJoin === true ? 'swarm network leave' : 'swarm join open'}`
  err.line(wantsToJoin === undefined ? `no answer: this node stays in its current network; ${changeHint}` : changeHint)
  if (wantsToJoin === undefined) return undefined
  return wantsToJoin ? OPEN_NETWORK : DEFAULT_NETWORK
}
