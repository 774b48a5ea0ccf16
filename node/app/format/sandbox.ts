/** Describes a provider's sandbox, for its owner and for requesters. */
import { Feature } from '../../../protocol/fit/features.ts'
import { FULL_SANDBOX, type Guarantee, GUARANTEES } from '../../../protocol/fit/isolation.ts'
import type { Versions } from '../../../protocol/messages/messages.ts'
import { hasUnfilteredEgress, levelHas, type Isolation } from '../../machine/privileged/isolation.ts'
import { plain } from './text.ts'
import type { NodeStatus, ProviderView } from '../../jobs/node.ts'
import { isolationText } from '../../core/offering/sandbox.ts'

const GUARANTEE_NAMES: Record<Guarantee, string> = {
  network: 'network isolation (jobs reach the internet)',
  memory: 'hard memory limits',
  paths: 'fixed paths like /work',
  user: 'a separate user',
  files: 'file isolation'
}

/** Lists what jobs can access here that the full sandbox would block. Empty if nothing. */
function reachText({ sandbox, hasOwnNetwork, hasOwnUser, hidesFiles }: Isolation, hasEgress: boolean): string {
  const network = "the internet, the local network and this machine's ports"
  return [
    ...(hasOwnNetwork ? [] : [network]),
    ...(hasOwnNetwork && hasEgress && hasUnfilteredEgress(sandbox)
      ? [`${network}, if they request --egress internet`]
      : []),
    ...(hidesFiles ? [] : [hasOwnUser ? 'files that every user can read' : "all your files, including the node's key"]),
    ...(levelHas(sandbox, 'copies') && !hasOwnUser
      ? ['possibly your Unix sockets, such as tmux and ssh-agent, and so your whole account']
      : [])
  ].join('; ')
}

/** Lists the features of the full sandbox that a provider lacks. Empty if none. */
function lacksText({ sandbox = FULL_SANDBOX, lacks = '', images, libc, features = [] }: Versions): string {
  if (sandbox === FULL_SANDBOX) return ''
  return [
    ...GUARANTEES.filter((guarantee) => lacks.split(',').includes(guarantee)).map(
      (guarantee) => GUARANTEE_NAMES[guarantee]
    ),
    ...(images === true ? [] : ['images']),
    ...(libc ? [] : ['--apt']),
    ...(features.includes(Feature.volumes) ? [] : ['volumes'])
  ].join(', ')
}

/** The sandbox details for the provider's owner, keyed by label. Empty values are not shown. */
export function sandboxFields({ isolation, unavailable, settings }: ProviderView): Record<string, string> {
  if (isolation === undefined) return {}
  const nextStronger = unavailable?.at(-1)
  return {
    sandbox: isolationText(isolation),
    because:
      nextStronger === undefined
        ? ''
        : `--sandbox ${nextStronger.sandbox} needs ${plain(nextStronger.missing.join('; '))}`,
    lacks: lacksText(settings.versions),
    'jobs can reach': reachText(isolation, settings.egress === 'internet')
  }
}

/** `process sandbox, without images, --apt`. Empty for the full sandbox. */
export function sandboxText(versions: Versions): string {
  const lacks = lacksText(versions)
  return lacks === '' ? '' : `${plain(versions.sandbox ?? '')} sandbox, without ${lacks}`
}

/** One line for each weaker sandbox among these providers. */
export function sandboxLines(providers: ReadonlyArray<{ name: string; versions: Versions }>): string[] {
  return [...Map.groupBy(providers, ({ versions }) => sandboxText(versions))]
    .filter(([text]) => text !== '')
    .map(([text, rows]) => `${rows.map(({ name }) => plain(name)).join(', ')}: ${text}`)
}

/** Empty for an unconfined node without the full sandbox, which may not have root at all. */
export function confinedText({ confined, provider }: Pick<NodeStatus, 'confined' | 'provider'>): string {
  if (confined === true) return 'yes; only a small monitor keeps root'
  const hasRoot = provider.pool === undefined && provider.isolation?.sandbox === 'full'
  return hasRoot ? 'no; the whole node runs as root' : ''
}
