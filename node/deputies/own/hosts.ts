/** Finds the machines that would host this user's deputy. */
import type { MachineView } from '../../jobs/machine-schema.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { machinesNamed, severalMachinesText } from '../../jobs/people/names.ts'
import { DeputyError, DeputyErrorCode } from '../errors.ts'
import { askHost } from './host-request.ts'
import type { Host, HostOffer } from './schema.ts'

type Node = Pick<SwarmNode, 'machines' | 'people' | 'peerServices'>

const LIST_TIMEOUT_MS = 6000
const OFFER_TIMEOUT_MS = 20_000
/** Own machines and those of friends are listed first, so a large network loses only other members' offers. */
const MAX_ASKED = 64

/** Asks the machines that are online. Those that agree come first. */
export async function findOffers(node: Node, waitMs = LIST_TIMEOUT_MS): Promise<HostOffer[]> {
  const machines = await otherMachines(node, waitMs / 2)
  const candidates = machines
    .filter(({ isOnline, isTemporary }) => isOnline && isTemporary !== true)
    .slice(0, MAX_ASKED)
  const offers = await Promise.all(candidates.map(async (machine) => await askOffer(node, machine, waitMs / 2)))
  return offers.toSorted((a, b) => Number(a.terms === undefined) - Number(b.terms === undefined))
}

export async function askOffer(node: Node, { peer, name }: Host, waitMs = OFFER_TIMEOUT_MS): Promise<HostOffer> {
  try {
    const { response } = await askHost(node.peerServices, peer, { type: 'offer' }, { timeoutMs: Math.ceil(waitMs) })
    return response.terms === undefined || response.refusal !== undefined
      ? { peer, name, why: response.refusal?.message ?? 'runs no deputies' }
      : { peer, name, terms: response.terms }
  } catch {
    return { peer, name, why: 'does not respond' }
  }
}

/**
 * @param text a machine's name or peer ID, or the name of a person with one machine
 * @throws DeputyError
 */
export async function findHost(node: Node, text: string): Promise<Host> {
  const machines = machinesNamed(text, await otherMachines(node), node.people.known)
  const [found] = machines
  if (found === undefined)
    throw new DeputyError(
      DeputyErrorCode.unknown,
      `no other machine of yours, a friend or a member is called ${text}; \`swarm deputy hosts\` lists them`
    )
  if (machines.length > 1) throw new DeputyError(DeputyErrorCode.refused, severalMachinesText(text, machines))
  return { peer: found.peer, name: found.name || text }
}

async function otherMachines({ machines }: Node, waitMs?: number): Promise<MachineView[]> {
  return (await machines.list(waitMs)).filter(({ relation }) => relation !== 'self')
}
