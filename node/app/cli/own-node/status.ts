/** `swarm status`: shows the running node's identity, offer and activity. */
import { priorityText } from '../../format/earnings.ts'
import { ANY_IMAGE, NO_IMAGE } from '../../../../protocol/fit/image.ts'
import { withheldText } from '../../../lease/gpus/withheld.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import type { QueuedView } from '../../../jobs/node-schema.ts'
import { isDirect } from '../../../network/direct.ts'
import { changeAllowed, EVERYBODY, FRIENDS, LET_FRIENDS_IN, ME, servesFriends } from '../../../core/offering/allowed.ts'
import { SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import type { Invocation } from '../../command/command.ts'
import { connectToAnyRelease } from '../../connection/connect.ts'
import { responseJson } from '../../http/client.ts'
import { nodeWithDeputy } from '../places/find-deputy.ts'
import { coresAndMemory, units } from '../../format/gpus.ts'
import { LEASE_PHASES, requesterName, requestedResourcesText } from '../../format/hosted.ts'
import { newerVersion, ownerOf } from '../../format/node.ts'
import { type Fields, printFields } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { usageTable } from '../../format/usage.ts'
import { bytes, count, duration, hours } from '../../format/units.ts'
import { momentText } from '../../../core/text/moment.ts'
import { noPeersHint } from '../network/open.ts'
import { type Output, printJson, type Sink, warn } from '../../terminal/output.ts'
import { CONFIRM_COMMAND } from '../../../core/state/recoveries.ts'
import { sandboxAudience } from '../../../core/offering/sandbox.ts'
import type { Isolation } from '../../../machine/privileged/isolation.ts'
import type { StrangersRefused } from '../../../core/offering/confinement.ts'
import { confinedText, sandboxFields } from '../../format/sandbox.ts'
import { poolLine } from '../../format/pools.ts'
import { dataHostsText } from '../../../core/offering/data-hosts.ts'
import { ReachKind } from '../../../network/reach-kind.ts'
import { chargeText } from '../../../core/offering/price.ts'

export async function showStatus(invocation: Invocation<object>): Promise<void> {
  const { output } = invocation
  const client = await connectToAnyRelease(invocation)
  const status = await responseJson(client.status.$get())
  if (output.json) printJson(output, status)
  else printStatus(status, output)
  if ((await nodeWithDeputy(invocation)) === undefined) return
  const { deputy } = await responseJson(client.deputy.$get({ query: {} }))
  for (const warning of deputy?.warnings ?? []) warn(output.err, plain(warning))
}

function printStatus(status: NodeStatus, output: Output): void {
  printFields(output.out, {
    ...nodeIdentityFields(output.out, status),
    ...nodeOfferFields(output.out, status),
    ...nodeActivityFields(status)
  })
  const leases = status.provider.leases.map(({ job, usage = [] }) => ({ name: job, meters: usage }))
  const usage = usageTable(output.out, 'LEASE', leases)
  if (usage !== '') output.out.line(`\n${usage}`)
  for (const warning of status.warnings) warn(output.err, plain(warning))
  for (const { severity, text, fix } of status.alerts)
    output.err.line(
      `${output.err.colors.yellow(`${severity}:`)} ${plain(text)}${fix === '' ? '' : `; see: ${plain(fix)}`}`
    )
}

/** The fields for this node's identity and reachability. `networkMark` is set only in a private network. */
export function nodeIdentityFields(sink: Sink, status: NodeStatus): Fields {
  return {
    node: `${plain(status.name)}  ${status.peer}`,
    version: `swarm ${status.installed?.running ?? status.version}, network ${status.network}${status.networkMark === undefined ? '' : status.membership === undefined ? ', private' : ', managed'}`,
    'newer version': newerVersion(status),
    process: `pid ${status.pid}, up ${duration(Math.max(0, Date.now() - status.startedAt))}, data in ${status.dataDir}`,
    confined: confinedText(status),
    addresses: addressesText(status),
    reachable: reachabilityText(sink, status),
    peers: `${status.connectedPeers} connected`,
    owner: ownerText(status),
    joined: joinedThroughText(status),
    alone: noPeersText(status),
    limits: limitsText(status),
    'join failed': status.joinFailures.map(({ address, reason }) => `${address}: ${plain(reason)}`).join('\n'),
    'join through':
      status.networkMark === undefined
        ? status.joinLine
        : status.owner === undefined && status.membership === undefined
          ? 'the invitation that `swarm network` prints'
          : '',
    maintainers: maintainersText(status),
    excluded: excludedText(status)
  }
}

function ownerText({ owner }: NodeStatus): string {
  if (owner === undefined) return ''
  return `${owner.hasJoined ? plain(owner.name) : 'not joined yet'} (${owner.token})`
}

/** Do not report a lack of peers until it has lasted this long. */
const NO_PEERS_GRACE_MS = 10_000

/** Names the peer through which this node joined its network. */
function joinedThroughText({ joining: { through } }: NodeStatus): string {
  if (through === undefined) return ''
  const { peer, source } = through
  return source === '' ? `through ${peer}, which has connected to this node` : `through ${peer} (${plain(source)})`
}

/** Advice for a node that has no peers. */
function noPeersText(status: NodeStatus): string {
  const { joining, network } = status
  const { forMs = 0, unanswered = 0 } = joining.alone ?? {}
  if (forMs < NO_PEERS_GRACE_MS || status.membership?.isRefused === true) return ''
  if (unanswered === 0)
    return `for ${duration(forMs)}: no known peers in the network ${plain(network)} yet\nto join others: ${noPeersHint(status)}`
  return [
    `for ${duration(forMs)}: none of ${count(unanswered, 'known node', 'known nodes')} responds; still retrying`,
    `is this machine online? See: ${SUGGESTED_COMMANDS.swarm} doctor`,
    `if it is, all known peers are gone: ${noPeersHint(status)}`
  ].join('\n')
}

/** Summarizes an open network's maintainers (`keepers`) and bootstrap nodes (`seeds`). Empty in other networks. */
function maintainersText({ networkFile: file }: NodeStatus): string {
  if (file === undefined) return ''
  const { version, keepers: maintainers, threshold, seeds, endsAt } = file
  const dates = `version ${version}, valid until ${momentText(endsAt, Date.now())}`
  return `${maintainers.length}, of whom ${threshold} must sign; ${count(seeds.length, 'bootstrap node')}; ${dates}`
}

/** The peers that the maintainers have excluded from the network. */
function excludedText({ networkFile: file }: NodeStatus): string {
  const rows = file?.exclusions.map(
    ({ peer, why, untilAt }) => `${peer} until ${momentText(untilAt, Date.now())}: ${plain(why)}`
  )
  return rows?.join('\n') ?? ''
}

/** The provider's limits on relay bandwidth, traffic, disk space and power. */
function limitsText({ limits: nodeLimits, provider }: NodeStatus): string {
  if (!provider.settings.offering) return ''
  const { relayMbps, leaveFreeBytes, trafficBytes, trafficUsedBytes, powerLimit } = nodeLimits
  return [
    relayMbps === 0 ? 'no relaying' : `${relayMbps} Mbit/s for relaying`,
    trafficBytes === 0 ? 'unlimited traffic' : `${bytes(trafficBytes)} per month, ${bytes(trafficUsedBytes)} used`,
    ...(leaveFreeBytes === 0 ? [] : [`all disk space except ${bytes(leaveFreeBytes)}`]),
    ...(powerLimit === '' ? [] : [`${powerLimit} of power`])
  ].join(', ')
}

/** The addresses at which this node can be dialed. Relay addresses are long, so they are only counted. */
function addressesText({ addrs }: NodeStatus): string {
  const direct = addrs.filter(isDirect)
  const relayed = addrs.length - direct.length
  const relayedLines = relayed === 0 ? [] : [`${count(relayed, 'address', 'addresses')} via relays`]
  return (
    [...direct, ...relayedLines].join('\n') || 'none that other nodes can dial; set one with --listen or --announce'
  )
}

function reachabilityText({ colors }: Sink, { reach }: NodeStatus): string {
  const paint = {
    [ReachKind.public]: colors.green,
    [ReachKind.punched]: colors.green,
    [ReachKind.unreached]: colors.red
  }
  return (paint[reach.kind as keyof typeof paint] ?? colors.yellow)(plain(reach.text))
}

/** What this node offers, and to whom. */
export function nodeOfferFields({ colors }: Sink, { peer, provider, owner }: NodeStatus): Fields {
  const { settings, notOffered } = provider
  const notOfferedReason = notOffered ?? settings.runtimeMissing
  const pool: Fields = provider.pool === undefined ? {} : { pool: poolLine(provider.pool) }
  if (notOfferedReason !== '') return { ...pool, offers: `${colors.yellow('nothing')}: ${plain(notOfferedReason)}` }
  if (!settings.offering) return { offers: 'nothing (disabled; enable with: swarm provider set --offer)' }
  const region = settings.region === '' ? '' : `, region ${settings.region}`
  const otherPythons = settings.versions.pythons?.join(', ') ?? ''
  const exceptStrangers =
    settings.hasPrivateIndex === true ? ", except strangers' (your package index has a login)" : ''
  return {
    ...pool,
    offers: `${units(settings.units)}  (${coresAndMemory(settings.units)})${provider.pool === undefined ? '' : ' per provider'}`,
    'not offered': (settings.withheld ?? []).map((unit) => plain(withheldText(unit))).join('\n'),
    until:
      settings.leasesEndAt === undefined
        ? ''
        : `${momentText(settings.leasesEndAt, Date.now())}; jobs must finish by then`,
    exits: settings.exitsAt === undefined ? '' : momentText(settings.exitsAt, Date.now()),
    price: `${chargeText(settings)}${region}`,
    'max term':
      provider.networkMaxTermMs === undefined
        ? duration(settings.maxTermMs)
        : `${duration(provider.networkMaxTermMs)}, the network's limit; --max-term overrides it`,
    runtime: `Ray ${settings.versions.ray}, Python ${settings.versions.python}${otherPythons === '' ? '' : ` (on request: ${otherPythons})`}`,
    ...sandboxFields(provider),
    environments:
      settings.builds === true
        ? `built for jobs with requirements${exceptStrangers}; ${settings.environments?.length ?? 0} ready`
        : 'none; jobs with requirements are refused',
    images: provider.pool === undefined ? imagesText(provider) : '',
    'data hosts': plain(dataHostsText(provider.dataHosts)),
    internet:
      settings.egress === 'internet' && (provider.isolation?.sandbox ?? 'full') === 'full'
        ? 'public addresses only, for jobs that request it'
        : '',
    'job access':
      settings.attach === false ? 'disabled: requesters cannot connect to their running jobs (--no-attach)' : '',
    'accepts jobs from':
      provider.isOwnerOnly === true
        ? `this node only, because a file was damaged or restored; check your friends and bans, then run: ${CONFIRM_COMMAND}`
        : owner === undefined
          ? allowText(
              acceptedBy(settings.allow, provider.strangersRefused),
              peer,
              settings.friends?.length,
              provider.isolation
            )
          : joinedMachineAllowText(provider, peer),
    banned: (settings.banned ?? []).join('\n')
  }
}

/** Describes which container images jobs may use. */
function imagesText({ settings: { images = [], heldImages = [] }, imageSpace }: NodeStatus['provider']): string {
  if (images.length === 0) return ''
  if (images.includes(NO_IMAGE)) return 'none; jobs with a container image are refused (--images off)'
  if (imageSpace === undefined) return 'none; `swarm doctor` says why this machine cannot run them'
  const from = images.includes(ANY_IMAGE)
    ? 'from well-known registries and data hosts'
    : `only from ${images.map(plain).join(', ')}`
  const { usedBytes, maxBytes } = imageSpace
  return `${from}; ${heldImages.length} ready, ${bytes(usedBytes)} of ${bytes(maxBytes)}`
}

/** The owner's allowlist, with friends in place of everyone while the node refuses strangers. */
export function acceptedBy(allow: readonly string[], refusal: StrangersRefused | undefined): readonly string[] {
  return refusal === undefined ? allow : changeAllowed(allow, [FRIENDS], [])
}

/**
 * Describes the allowlist.
 * @param self this node's peer ID
 * @param machines the number of friends' machines
 */
export function allowText(allow: readonly string[], self: string, machines = 0, isolation?: Isolation): string {
  const audience = sandboxAudience(isolation)
  if (audience === 'owner')
    return 'only you, because jobs can read your files here; mark your other machines with: swarm own add NAME'
  if (audience === 'friends' && allow.some((entry) => entry !== self && entry !== ME && entry !== FRIENDS))
    return 'only those in --allow who are your friends or your own machines, because this is not the full sandbox'
  if (allow.includes(EVERYBODY)) return 'everybody'
  const friends = machines === 0 ? [] : [`friends, on ${count(machines, 'machine')}: see \`swarm friends\``]
  const others = [...friends, ...allow.filter((entry) => entry !== self && entry !== ME && entry !== FRIENDS)]
  if (others.length === 0)
    return servesFriends(allow)
      ? 'this node only; invite a friend with: swarm invite NAME'
      : `this node only, not friends; to allow them: ${LET_FRIENDS_IN}`
  return ['this node itself', ...others].join('\n')
}

/** Like `allowText`, for a machine that joined with a join token. */
function joinedMachineAllowText(provider: NodeStatus['provider'], self: string): string {
  const allow = acceptedBy(provider.settings.allow, provider.strangersRefused)
  const audience = sandboxAudience(provider.isolation)
  if (audience === 'owner') return 'only its owner, because jobs can read your files here'
  if (audience === 'anyone' && allow.includes(EVERYBODY)) return 'everybody'
  const ownerAndFriends = `its owner${servesFriends(allow) ? " and the owner's friends" : ''}`
  if (audience === 'friends') return ownerAndFriends
  return [ownerAndFriends, ...allow.filter((entry) => ![self, ME, FRIENDS].includes(entry))].join('\n')
}

/**
 * Describes this node's reputation (`standing` in the API, where `gaveMs` is the compute time provided). Empty until
 * this machine has provided compute to others.
 */
function reputationText(standing: NodeStatus['standing']): string {
  const { gaveMs, providers } = standing
  if (gaveMs === 0 && providers === 0) return ''
  return `provided ${hours(gaveMs)}; ${priorityText(standing)}`
}

const MAX_SHOWN_QUEUED = 10

/** The jobs queued for this machine, next to run first. */
function queueText(queue: readonly QueuedView[]): string {
  const lines = queue.slice(0, MAX_SHOWN_QUEUED).map((entry) => {
    const waited = duration(Math.max(0, Date.now() - entry.sinceAt))
    return `${entry.job} for ${requesterName(entry)}: has waited ${waited} for ${requestedResourcesText(entry)}`
  })
  const hiddenCount = queue.length - lines.length
  return [...lines, ...(hiddenCount === 0 ? [] : [`and ${hiddenCount} more; --json lists all`])].join('\n')
}

function ownJobsText(active: readonly string[], waiting: readonly string[]): string {
  const running = active.filter((job) => !waiting.includes(job))
  const line = (jobs: readonly string[], state: string): string[] =>
    jobs.length === 0 ? [] : [`${count(jobs.length, 'job')} ${state}: ${jobs.join(', ')}`]
  return [...line(running, 'running'), ...line(waiting, 'waiting')].join('\n') || 'none'
}

export function nodeActivityFields({
  provider: { leases, queue = [] },
  relaying,
  activeJobs,
  waitingJobs,
  standing,
  pools = []
}: NodeStatus): Fields {
  return {
    leases:
      leases
        .map(
          ({ job, name, phase, units: leased, ...lease }) =>
            `${job} ${plain(name)} (${LEASE_PHASES[phase]}, ${units(leased)}) for ${ownerOf(lease)}`
        )
        .join('\n') || 'none',
    queue: queueText(queue),
    pools: pools.map((pool) => `${plain(pool.name)}  ${poolLine(pool)}`).join('\n'),
    reputation: reputationText(standing),
    relays:
      relaying === undefined
        ? ''
        : `tunnels for ${count(relaying.pairs, 'pair')} of providers in other nodes' jobs; ${bytes(relaying.bytes)} since startup`,
    'own jobs': ownJobsText(activeJobs, waitingJobs)
  }
}
