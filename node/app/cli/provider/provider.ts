/** `swarm provider` and `swarm provider set`: show and change what this machine offers, to whom, and at which price. */
import type { InferRequestType } from 'hono/client'
import { commaList } from '../../../core/text/comma-list.ts'
import { isMemberEntry } from '../../../core/text/only.ts'
import {
  ALLOWED,
  allowedEntry,
  changeAllowed,
  EVERYBODY,
  FRIENDS,
  isPersonName,
  ME
} from '../../../core/offering/allowed.ts'
import { checkChargeable } from '../../../jobs/hosted/charging.ts'
import { savedOffer } from '../../../jobs/saved-offer.ts'
import { withheldText } from '../../../lease/gpus/withheld.ts'
import { responseJson, type ApiClient, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { Invocation } from '../../command/command.ts'
import { connect, findNode, nodeNotRunningError, intendedRootNode } from '../../connection/connect.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { printFields } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { duration } from '../../format/units.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { dataHosts, ifGiven, hours, images, region } from '../../submit/job/values.ts'
import { checkNotBanned, entryAllowing } from './allowing.ts'
import { acceptedBy, allowText, nodeOfferFields } from '../own-node/status.ts'
import { configuredPrice, type OwnPrice, parsePrice, PRICE, chargeText } from '../../../core/offering/price.ts'

export interface ProviderFlags {
  allow?: string[]
  disallow?: string[]
  price?: string
  chargeFriends?: string
  region?: string
  name?: string
  maxTerm?: string
  endIdle?: string
  hours?: string
  powerLimit?: string
  images?: string
  dataHosts?: string
  deputies?: string
  deputyPorts?: string
  sandbox?: string
  maxArchive?: string
  attach?: boolean
  offer?: boolean
}

type Patch = InferRequestType<ApiClient['provider']['$patch']>['json']

export async function showProvider(invocation: Invocation<unknown>): Promise<void> {
  const { output } = invocation
  const client = await connect(invocation)
  if (output.json) return printJson(output, await responseJson(client.provider.$get()))
  const status = await responseJson(client.status.$get())
  const { strangersRefused } = status.provider
  printFields(output.out, nodeOfferFields(output.out, status))
  if (strangersRefused !== undefined) warn(output.err, plain(strangersRefused.reason))
}

/** Changes the running node, if there is one, and config.json for later starts. */
export async function setProvider(invocation: Invocation<ProviderFlags>): Promise<void> {
  const { flags: typed, env, output } = invocation
  const { checkConfigPatch, ConfigError, configFileOf, loadConfig, patchConfigFile } = await import(
    '../../../core/config/index.ts'
  )
  const node = await findNode(typed, env)
  const client = (await isAlive(node.socket)) ? apiClient(node.socket) : undefined
  const flags = client === undefined ? typed : await withNamesLookedUp(typed, client)
  // If the node on this machine belongs to root, fail: a change saved for this user's node would not affect it.
  if (client === undefined && flags.sandbox === undefined && intendedRootNode(node) !== undefined)
    throw nodeNotRunningError(node, flags)
  const previousStatus = client === undefined ? undefined : await responseJson(client.status.$get())
  const { config: saved } = loadConfig({ dataDir: node.dataDir }, env)
  // Compute the saved patch separately: peers allowed only by a flag of the running node must not be saved for later
  // starts.
  const savedPatch = await readPatch(flags, saved.allow, previousStatus?.peer)
  const patch =
    previousStatus === undefined
      ? savedPatch
      : await readPatch(flags, previousStatus.provider.settings.allow, previousStatus.peer)
  checkMembers(typed, saved.allow, previousStatus?.provider.settings.allow)
  if (client !== undefined) await checkDisallowed(flags, patch.allow ?? [], client)
  if (client !== undefined) await checkNotBanned(client, readAllowed('--allow', flags.allow ?? []))
  const file = configFileOf(node.dataDir)
  // The sandbox, the running node and the config file are changed in sequence, so validate the later steps first.
  checkConfigPatch(file, savedOffer(savedPatch))
  if (client !== undefined) checkChargeable(saved, patch)
  if (flags.sandbox !== undefined)
    await (await import('./sandbox.ts')).setSandbox(flags.sandbox, node, client, output.err)
  let view = client === undefined ? undefined : await responseJson(client.provider.$patch({ json: patch }))
  try {
    patchConfigFile(file, savedOffer(savedPatch))
  } catch (cause) {
    if (view === undefined || cause instanceof ConfigError) throw cause
    const message = `changed for the running node only, not for later starts: ${file} cannot be written (${(cause as Error).message})`
    throw internalError('ERR_CONFIG_FILE', message, 'free up disk space, then repeat the command', { cause })
  }
  const affectsAudience = (patch.allow ?? patch.offering) !== undefined
  if (client !== undefined && affectsAudience && view?.strangersRefused?.code === 'needs-restart')
    view = await (await import('./confine.ts')).restartToConfine(client, patch, node.dataDir, output.err)
  if (patch.offering === true && view?.settings.offering === false && view.closed === undefined)
    throw internalError(
      'ERR_NOT_OFFERED',
      `saved, but this machine is not offered: ${plain(view.notOffered ?? view.settings.runtimeMissing)}`,
      'see `swarm doctor`; the node checks again every few minutes'
    )
  const newConfig = { ...saved, ...savedOffer(savedPatch) }
  const strangersRefused =
    view === undefined
      ? await (await import('../../daemon/confinable.ts')).expectedRefusal(newConfig)
      : view.strangersRefused
  // Print new warnings: a node that was not a provider only now finds out which limits its sandbox cannot enforce.
  if (client !== undefined && (patch.offering === true || view?.settings.currency !== undefined))
    for (const warning of (await responseJson(client.status.$get())).warnings)
      if (previousStatus?.warnings.includes(warning) !== true && warning !== strangersRefused?.reason)
        warn(output.err, plain(warning))
  if (affectsAudience && strangersRefused !== undefined) warn(output.err, plain(strangersRefused.reason))
  if (patch.endIdleMs && (view?.isolation?.sandbox ?? 'full') !== 'full')
    warn(output.err, "--end-idle spares jobs that share this host's network: without root, downloads cannot be seen")
  if (patch.powerLimit !== undefined)
    for (const unit of view?.settings.withheld ?? []) warn(output.err, `not offered: ${plain(withheldText(unit))}`)
  if (output.json)
    return printJson(output, {
      patch: { ...patch, sandbox: flags.sandbox },
      applied: client !== undefined,
      file,
      strangersRefused
    })
  const { err } = output
  if (patch.allow !== undefined)
    err.line(
      `accepts jobs from: ${allowText(acceptedBy(patch.allow, strangersRefused), previousStatus?.peer ?? '', view?.settings.friends?.length, view?.isolation)}`
    )
  const { currency } = previousStatus?.provider.settings ?? configuredPrice(saved)
  const affectsPrice = (flags.price ?? flags.chargeFriends ?? patch.allow ?? patch.offering) !== undefined
  if (affectsPrice && (patch.currency ?? patch.chargeFriends ?? currency) !== undefined)
    err.line(
      `price: ${chargeText(view?.settings ?? { ...configuredPrice(newConfig), chargeFriends: newConfig.chargeFriends })}`
    )
  if (patch.maxTermMs !== undefined) err.line(`max term: ${duration(patch.maxTermMs)}`)
  const { endIdleMs } = view ?? newConfig
  if (patch.endIdleMs !== undefined)
    err.line(`ends jobs with idle GPUs: ${endIdleMs ? `after ${duration(endIdleMs)}, while others wait` : 'never'}`)
  if (view?.closed !== undefined) err.line(`not offered now: ${plain(view.notOffered ?? '')}`)
  err.line(
    client === undefined
      ? `saved for the next start (${file}); no node is running`
      : `changed for the running node and for later starts (${file})`
  )
}

/** Replaces persons' names in `--allow` and `--disallow` by the entries that are saved. */
async function withNamesLookedUp<Flags extends ProviderFlags>(flags: Flags, client: ApiClient): Promise<Flags> {
  const lookUp = async (words: string[] | undefined, isRemoved: boolean): Promise<string[] | undefined> => {
    const entriesOf = async (who: string): Promise<string[]> => {
      if (!isPersonName(who)) return [who]
      const { allow, peers } = await responseJson(client.people.names[':who'].$get({ param: { who } }))
      // Her machines may also be listed one by one.
      return isRemoved ? [...new Set([...allow, ...peers])] : allow
    }
    return words && (await Promise.all(commaList(words.join(',')).map(entriesOf))).flat()
  }
  return { ...flags, allow: await lookUp(flags.allow, false), disallow: await lookUp(flags.disallow, true) }
}

/** Refuses a `--disallow` after which the same jobs would still be accepted. */
async function checkDisallowed({ disallow = [] }: ProviderFlags, allow: string[], client: ApiClient): Promise<void> {
  const removed = readAllowed('--disallow', disallow).filter((entry) => entry !== FRIENDS && entry !== EVERYBODY)
  for (const entry of removed) {
    const cover = await entryAllowing(client, allow, [entry])
    if (cover !== undefined)
      throw new UsageError(
        `--disallow: ${entry} would still be allowed by the entry ${cover}`,
        `disallow that as well, or run: swarm ban ${entry}`
      )
  }
}

async function readPatch(flags: ProviderFlags, allow: readonly string[], self: string | undefined): Promise<Patch> {
  const { parseSetting, parseWithUnit } = await import('../../../core/config/setting.ts')
  const changesAllowlist = flags.allow !== undefined || flags.disallow !== undefined
  const values = {
    ...ifGiven(flags.price, readPrice),
    chargeFriends: ifGiven(flags.chargeFriends, readChargeFriends),
    region: ifGiven(flags.region, (value) => (value === '' ? '' : region('--region', value))),
    name: flags.name,
    maxTermMs: ifGiven(flags.maxTerm, (value) => parseWithUnit('maxTermMs', value, '--max-term')),
    endIdleMs: ifGiven(flags.endIdle, (value) =>
      value === 'never' ? 0 : parseWithUnit('endIdleMs', value, '--end-idle')
    ),
    hours: ifGiven(flags.hours, (value) => hours('--hours', value)),
    powerLimit: flags.powerLimit === 'none' ? '' : flags.powerLimit,
    images: ifGiven(flags.images, (value) => images('--images', value)),
    dataHosts: ifGiven(flags.dataHosts, (value) => dataHosts('--data-hosts', value)),
    deputies: ifGiven(flags.deputies, (value) => parseSetting('deputies', value, '--deputies')),
    deputyPorts: ifGiven(flags.deputyPorts, (value) => parseSetting('deputyPorts', value, '--deputy-ports')),
    // Scripts rely on a bare number meaning MiB here.
    maxArchiveBytes: ifGiven(
      flags.maxArchive,
      (value) => parseSetting('maxArchiveMib', value, '--max-archive') * 2 ** 20
    ),
    attach: flags.attach,
    offering: flags.offer,
    allow: changesAllowlist ? changeAllow(self === undefined ? allow : [self, ...allow], flags) : undefined
  }
  const patch: Patch = Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined))
  if (Object.keys(patch).length === 0 && flags.sandbox === undefined)
    throw new UsageError(
      'nothing to set',
      'specify what to change, for example: swarm provider set --allow 12D3KooW… --price 0.5'
    )
  return patch
}

function readPrice(input: string): OwnPrice {
  const price = parsePrice(input)
  if (price === undefined) throw new UsageError(`--price: '${input}' is not a price`, `use ${PRICE}`)
  return price
}

function readChargeFriends(input: string): boolean {
  if (input !== 'on' && input !== 'off')
    throw new UsageError(`--charge-friends: '${input}' is not accepted`, 'use on or off')
  return input === 'on'
}

/** `--allow` adds and `--disallow` removes, so that a suggested command need not repeat the entire allowlist. */
function changeAllow(allow: readonly string[], flags: ProviderFlags): string[] {
  const { allow: added = [], disallow: removed = [] } = flags
  const toAdd = readAllowed('--allow', added)
  const toRemove = readAllowed('--disallow', removed)
  if (toRemove.includes(ME))
    throw new UsageError(
      '--disallow: your own jobs are always allowed',
      'to offer nothing: swarm provider set --no-offer'
    )
  const allowed = changeAllowed(allow, toAdd, toRemove)
  if (toRemove.length > 0 && allowed.includes(EVERYBODY))
    throw new UsageError(
      `--disallow: everyone is allowed, which includes ${toRemove.join(', ')}`,
      toRemove.includes(FRIENDS)
        ? 'to accept only your own jobs: swarm provider set --allow me'
        : `to block only these: swarm ban ${toRemove[0] ?? 'PEER'}`
    )
  return allowed
}

/**
 * Refuses a `member:NAME` that would silently have no effect. The node checks the added ones against its member list.
 * @param running the allowlist of the running node, if there is one
 */
function checkMembers(flags: ProviderFlags, saved: readonly string[], running: readonly string[] | undefined): void {
  const membersIn = (words: string[] = []): string[] =>
    commaList(words.join(','))
      .flatMap((word) => allowedEntry(word) ?? [])
      .filter(isMemberEntry)
  const [added] = membersIn(flags.allow)
  if (added !== undefined && running === undefined)
    throw new UsageError(
      `--allow: only a running node can look up ${added}`,
      'run `swarm start`, then repeat the command'
    )
  const unlisted = membersIn(flags.disallow).find(
    (entry) => !saved.includes(entry) && running?.includes(entry) !== true
  )
  if (unlisted !== undefined)
    throw new UsageError(
      `--disallow: ${unlisted} is not in the list of --allow`,
      `\`swarm provider\` shows the list; to refuse a member in any case: swarm ban ${unlisted}`
    )
}

function readAllowed(flag: string, input: readonly string[]): string[] {
  return commaList(input.join(',')).map((word) => {
    const entry = allowedEntry(word)
    const forName = isPersonName(word) ? "; for a person's name, first run `swarm start`" : ''
    if (entry === undefined) throw new UsageError(`${flag}: '${word}' is not accepted`, `use ${ALLOWED}${forName}`)
    return entry
  })
}
