/**
 * What a person is asked once: whom the machine serves, and whether the node enters the open network and gives up root.
 * Only answers are kept. Without one, everything stays as it was.
 */
import { existsSync } from 'node:fs'
import { type Config, configFileOf, type LoadedConfig, patchConfigFile } from '../../../core/config/index.ts'
import { chooseNetwork, peersFolder } from '../../../core/networks/networks.ts'
import { EVERYBODY, FRIENDS, ME } from '../../../core/offering/allowed.ts'
import { OPEN_NETWORK, DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import { waitForMembers } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import type { NodePlace } from '../../connection/connect.ts'
import type { Output, Sink } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'
import { enterNetwork } from './enter.ts'
import { howToMeet, OPEN_MEANS } from './open.ts'
import { askAudience } from '../../terminal/audience-question.ts'
import { ANYONE } from '../../../core/text/only.ts'
import { parseRule } from '../../../jobs/people/audience-rules.ts'

/** A node that a script starts in a terminal of its own, where nobody answers, starts after this time as it always did. */
const PATIENCE_MS = 60_000

/** What tests replace. */
interface World {
  ask: typeof askConsent
  /** Whether this machine can run jobs of others at all. */
  canOffer: boolean
  /** Resolves with what failed. */
  tryConfined: (config: Config) => Promise<string | undefined>
}
const REAL: World = {
  ask: askConsent,
  canOffer: process.platform === 'linux' && process.getuid?.() === 0,
  tryConfined: async (config) => await (await import('../../doctor/confined-trial.ts')).tryConfined(config)
}

/** Asks before the first start of a node. True if there is an answer, which is in config.json then. */
export async function askBeforeStart(
  err: Sink,
  { config, sources }: LoadedConfig,
  world: World = REAL
): Promise<boolean> {
  const { ask, canOffer } = world
  // What has run before goes on as it did, also in a terminal where nobody answers.
  if (existsSync(peersFolder(config.dataDir, config.network))) return false
  const isProvider = canOffer && config.offer && config.sandbox === 'full'
  const asksWhom = isProvider && sources.allow === 'default'
  const whom = asksWhom ? await askWhom(err, ask) : undefined
  // An empty list means friends too, and older versions of Swarm know no words.
  if (whom !== undefined) patchConfigFile(configFileOf(config.dataDir), { allow: whom === FRIENDS ? [] : [whom] })
  if (asksWhom && whom === undefined) return false
  const asksNetwork = wasNeverTold({ config, sources })
  const servesEverybody = canOffer && (whom ?? config.allow).includes(EVERYBODY)
  const network = asksNetwork ? await askOpen(err, ask, servesEverybody) : undefined
  if (network !== undefined) chooseNetwork(config.dataDir, network)
  // A script that has answered the other questions with flags must not wait for a new one.
  const isAttended = (asksNetwork ? network : whom) !== undefined
  if (isAttended && isProvider && sources.confine === 'default') await offerConfinement(err, config, world)
  return whom !== undefined || network !== undefined
}

/** Asks for a running node that knows nobody, and takes it into the open network if its owner wants that. */
export async function askIfAlone(invocation: Invocation<object>, place: NodePlace, client: ApiClient): Promise<void> {
  const { output } = invocation
  // The network of another machine's node is chosen there.
  if (invocation.env['SWARM_ON'] || !wasNeverTold(place)) return
  const { peers } = await answer(client.peers.$get())
  const { network, provider } = await answer(client.status.$get())
  if (peers.length > 0 || network !== DEFAULT_NETWORK) return
  const wanted = await askOpen(
    output.err,
    askConsent,
    provider.settings.offering && provider.settings.allow.includes(EVERYBODY)
  )
  if (wanted === DEFAULT_NETWORK) chooseNetwork(place.dataDir, wanted)
  if (wanted !== OPEN_NETWORK) return
  await enterNetwork(invocation, { name: OPEN_NETWORK })
  await askDefaultAudience(client, output)
  await waitForMembers(client, output.err)
  const status = await answer(client.status.$get())
  if (status.connectedPeers === 0) output.err.line(howToMeet(status))
}

/** Asks who may run the user's jobs, unless that is chosen already. Without an answer, says what applies. */
export async function askDefaultAudience(client: ApiClient, output: Output, mayAsk = true): Promise<void> {
  const { err } = output
  const setting = await client.privacy.$get()
  // Nodes up to 0.3.0 have no such setting.
  if (!setting.ok) return err.line('your jobs may go to strangers; `swarm update` lets you restrict them with --only')
  let { only } = await setting.json()
  const title = "Whose machines may run your jobs? Their owners can read a job's code, data and variables."
  const chosen = only === '' && mayAsk && canAsk(output) ? await askAudience(err, title, PATIENCE_MS) : undefined
  if (chosen !== undefined) ({ only } = await answer(client.privacy.$put({ json: { only: chosen } })))
  err.line(
    parseRule(only || ANYONE) === undefined
      ? 'your jobs may go to strangers, who can read their code, data and variables; to restrict them: swarm only friends, or --only for one job'
      : `jobs without --only are restricted to: ${only}; to change that: swarm only mine, friends or anyone`
  )
}

function wasNeverTold({ config, sources }: Pick<LoadedConfig, 'config' | 'sources'>): boolean {
  return sources.network === 'default' && config.bootstrap.length === 0
}

async function askWhom(err: Sink, ask: typeof askConsent): Promise<string | undefined> {
  err.line(err.colors.bold('Who can run jobs on this machine? You always can.'))
  err.line('  1  only me')
  err.line('  2  friends, whom you invite with `swarm invite NAME`')
  err.line("  3  everyone in this node's network; each job runs in a sandbox, isolated from your files")
  const words = { 1: ME, 2: FRIENDS, 3: EVERYBODY, me: ME, friends: FRIENDS, everyone: EVERYBODY }
  const whom = await ask(err, '1, 2 or 3? [2]', words, FRIENDS, AbortSignal.timeout(PATIENCE_MS))
  const toChange = 'to change that later: swarm provider set --allow me, friends or everyone'
  err.line(whom === undefined ? `no answer: using the default, friends; ${toChange}` : toChange)
  return whom
}

async function offerConfinement(err: Sink, config: Config, { ask, tryConfined }: World): Promise<void> {
  err.line()
  err.line('testing whether jobs and GPUs work if the node gives up root …')
  const problem = await tryConfined(config)
  if (problem !== undefined) return err.line(`the node keeps root: ${problem}`)
  err.line(err.colors.bold('Confine the node?'))
  err.line('  It then runs without root, and sees only those of your directories that your own jobs name.')
  const confine = await ask(err, 'Yes or no? [Y/n]', YES_NO, true, AbortSignal.timeout(PATIENCE_MS))
  if (confine !== undefined) patchConfigFile(configFileOf(config.dataDir), { confine })
  const toChange = `to change that later: swarm config set confine ${confine !== true}`
  err.line(confine === undefined ? `no answer: the node keeps root; ${toChange}` : toChange)
}

/** Returns the network that was chosen. */
async function askOpen(err: Sink, ask: typeof askConsent, servesEverybody: boolean): Promise<string | undefined> {
  err.line()
  err.line(err.colors.bold('Join the open network?'))
  for (const line of OPEN_MEANS) err.line(`  ${line}`)
  if (servesEverybody) err.line('  This machine now accepts jobs from everyone, so strangers could run jobs here.')
  err.line(
    '  Otherwise, this node connects to machines on the local network and to those whose invitation or address you have.'
  )
  const over = AbortSignal.timeout(PATIENCE_MS)
  const isWanted = await ask(err, 'Yes or no? [y/N]', YES_NO, false, over)
  const toChange = `to change that later: ${isWanted === true ? 'swarm network leave' : 'swarm join open'}`
  err.line(isWanted === undefined ? `no answer: this node stays in its current network; ${toChange}` : toChange)
  if (isWanted === undefined) return undefined
  return isWanted ? OPEN_NETWORK : DEFAULT_NETWORK
}
