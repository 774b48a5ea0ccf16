/**
 * Checks whether jobs can currently reach the internet from this host. The result can change, since owners switch
 * firewalls and VPNs on and off while a node runs.
 */
import { PrivilegedError } from '../error.ts'
import { Queue } from '../queues.ts'
import { checkEgress, readHostRoutes } from './egress.ts'
import { allowCommands, mayDrop, readFirewall } from './firewall.ts'
import { droppedTraffic, fullTunnelInterface, sweepProbes, type Traffic } from './probe.ts'

/**
 * How long a result is cached while the rules and routes are unchanged. The elements of nftables sets are not compared,
 * since there can be many.
 */
const CACHE_TTL_MS = 600_000

const TRAFFIC_LABELS: Record<Traffic, string> = {
  connections: 'their connections',
  answers: 'the answers to them',
  names: 'their DNS queries'
}

export interface EgressProblem {
  cause: string
  /** The suggested fix; for a firewall, shell commands. Empty if none is known. */
  fix: string
}

/**
 * Reads the firewall rules on every call, but probes only if they changed, since the probe's new interfaces disturb
 * desktop programs.
 */
export class EgressCheck {
  readonly #queue = new Queue()
  #cachedResult: { state: string; at: number; problem: EgressProblem | undefined } | undefined

  /** Undefined if jobs reach the internet. Never rejects. */
  async problem(): Promise<EgressProblem | undefined> {
    return await this.#queue.run(() => this.#findProblem()).catch(({ message }: Error) => ({ cause: message, fix: '' }))
  }

  /** Like `problem`, as one sentence. */
  async missing(): Promise<string | undefined> {
    const problem = await this.problem()
    return problem && (problem.fix === '' ? problem.cause : `${problem.cause}; to allow them: ${problem.fix}`)
  }

  /** Throws `egress-failed` if jobs do not reach the internet. The fix is left out, since a requester reads the error. */
  async require(): Promise<void> {
    const problem = await this.problem()
    if (problem !== undefined) throw new PrivilegedError('egress-failed', problem.cause)
  }

  async #findProblem(): Promise<EgressProblem | undefined> {
    const [hostRoutes, { firewall, ruleset }] = await Promise.all([readHostRoutes(), readFirewall()])
    // This is never cached, since a VPN can come and go without a change to the default route or the firewall.
    const tunnel = await fullTunnelInterface(hostRoutes)
    if (tunnel !== undefined)
      return {
        cause: `this host routes the internet through ${tunnel}, as a full-tunnel VPN does, and jobs cannot use that route`,
        fix: 'turn the VPN off, or route only its own networks through it (split tunneling)'
      }
    // Compare only the WAN routes, since the routes to job links change with every job.
    const state = JSON.stringify([hostRoutes.wan, firewall])
    if (this.#cachedResult?.state === state && performance.now() - this.#cachedResult.at < CACHE_TTL_MS)
      return this.#cachedResult.problem
    await Promise.all([checkEgress(hostRoutes), sweepProbes(ruleset)])
    const firstDropped = mayDrop(firewall) ? await droppedTraffic(hostRoutes) : []
    // A busy machine can lose a packet too, so only what is dropped twice counts.
    const dropped =
      firstDropped.length === 0 ? [] : (await droppedTraffic(hostRoutes)).filter((kind) => firstDropped.includes(kind))
    const cause = `this host's firewall blocks jobs: it drops ${new Intl.ListFormat('en').format(dropped.map((kind) => TRAFFIC_LABELS[kind]))}`
    const problem = dropped.length === 0 ? undefined : { cause, fix: allowCommands(firewall, dropped).join(' && ') }
    this.#cachedResult = { state, at: performance.now(), problem }
    return problem
  }
}
