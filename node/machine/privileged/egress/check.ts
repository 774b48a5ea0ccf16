/** Whether jobs can reach the internet from this host now. Owners switch firewalls and VPNs on and off while a node runs. */
import { PrivilegedError } from '../error.ts'
import { Queue } from '../queues.ts'
import { checkEgress, routes } from './egress.ts'
import { allowCommands, mayDrop, readFirewall } from './firewall.ts'
import { droppedTraffic, fullTunnel, sweepProbes, type Traffic } from './probe.ts'

/** How long a result holds while rules and routes look the same. The elements of sets are not compared: they can be many. */
const VALID_MS = 600_000

const WORDS: Record<Traffic, string> = {
  connections: 'their connections',
  answers: 'the answers to them',
  names: 'their DNS queries'
}

export interface EgressProblem {
  cause: string
  /** The next step, for a firewall as commands for a shell. Empty if none is known. */
  fix: string
}

/** Reads the rules each time, and probes only if they have changed: new interfaces disturb the programs of a desktop. */
export class EgressCheck {
  readonly #queue = new Queue()
  #last: { state: string; at: number; problem: EgressProblem | undefined } | undefined

  /** Undefined if jobs reach the internet. Never rejects. */
  async problem(): Promise<EgressProblem | undefined> {
    return await this.#queue.run(() => this.#examine()).catch(({ message }: Error) => ({ cause: message, fix: '' }))
  }

  /** The same in one sentence. */
  async missing(): Promise<string | undefined> {
    const problem = await this.problem()
    return problem && (problem.fix === '' ? problem.cause : `${problem.cause}; to allow them: ${problem.fix}`)
  }

  /** Throws `egress-failed` if jobs do not reach the internet. The fix is left out, since a requester reads the error. */
  async require(): Promise<void> {
    const problem = await this.problem()
    if (problem !== undefined) throw new PrivilegedError('egress-failed', problem.cause)
  }

  async #examine(): Promise<EgressProblem | undefined> {
    const [found, { firewall, ruleset }] = await Promise.all([routes(), readFirewall()])
    // This is never cached, since a VPN can come and go without a change to the default route or the firewall.
    const tunnel = await fullTunnel(found)
    if (tunnel !== undefined)
      return {
        cause: `this host routes the internet through ${tunnel}, as a full-tunnel VPN does, and jobs cannot use that route`,
        fix: 'turn the VPN off, or route only its own networks through it (split tunneling)'
      }
    // The routes to jobs' own links come and go with the jobs.
    const state = JSON.stringify([found.wan, firewall])
    if (this.#last?.state === state && performance.now() - this.#last.at < VALID_MS) return this.#last.problem
    await Promise.all([checkEgress(found), sweepProbes(ruleset)])
    const first = mayDrop(firewall) ? await droppedTraffic(found) : []
    // A busy machine can lose a packet too, so only what is dropped twice counts.
    const dropped = first.length === 0 ? [] : (await droppedTraffic(found)).filter((kind) => first.includes(kind))
    const cause = `this host's firewall blocks jobs: it drops ${new Intl.ListFormat('en').format(dropped.map((kind) => WORDS[kind]))}`
    const problem = dropped.length === 0 ? undefined : { cause, fix: allowCommands(firewall, dropped).join(' && ') }
    this.#last = { state, at: performance.now(), problem }
    return problem
  }
}
