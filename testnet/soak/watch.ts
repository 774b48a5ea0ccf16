/** Asks every node all the time, and measures how late its answers are and how much memory it takes. */
import { existsSync, readFileSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { answer, bytes } from '../../node/app/http/client.ts'
import type { NodePlan } from '../local/plan.ts'
import type { Testnet } from '../local/testnet.ts'
import { lateness, patient } from './patience.ts'
import type { Answer, Memory } from './verdict.ts'

const EVERY_MS = 1_000
/** Every so many seconds, somebody also wants to see everything that happened in a year. */
const LIST_EVERY = 15
/** A node that has not answered by then hangs. */
const HANGS_MS = 60_000
const TICK_MS = 100
const MIB = 1024
const IS_COUNTED = existsSync('/proc/self/schedstat')

export class Watch {
  readonly answers: Answer[] = []
  readonly memory: Memory[] = []
  #testnet: Testnet
  #isOut: (node: NodePlan) => boolean
  #onDeath: (node: NodePlan) => Promise<void>
  #tickedAt = performance.now()
  #tickedLateMs = 0

  /**
   * @param isOut whether a fault holds a node, which then need not answer
   * @param onDeath called for a node that has ended without a fault
   */
  constructor(testnet: Testnet, isOut: (node: NodePlan) => boolean, onDeath: (node: NodePlan) => Promise<void>) {
    this.#testnet = testnet
    this.#isOut = isOut
    this.#onDeath = onDeath
  }

  async run(signal: AbortSignal): Promise<void> {
    const startMs = performance.now()
    const follow = async (node: NodePlan): Promise<void> => {
      for (let count = 1; !signal.aborted; count++) {
        await this.#ask(node, performance.now() - startMs)
        if (count % LIST_EVERY === 0) await this.#list(node).catch(() => {})
        await sleep(EVERY_MS, undefined, { signal }).catch(() => {})
      }
    }
    this.#tickedAt = startMs
    const ticking = setInterval(() => {
      this.#tickedLateMs = this.#stoodStillMs()
      this.#tickedAt = performance.now()
    }, TICK_MS)
    await Promise.all(this.#testnet.nodes.map(follow)).finally(() => clearInterval(ticking))
  }

  /** How long this process has stood still so far. The whole machine may have, which no counter of the kernel tells. */
  #stoodStillMs(): number {
    return this.#tickedLateMs + Math.max(0, performance.now() - this.#tickedAt - TICK_MS)
  }

  async #ask(node: NodePlan, atMs: number): Promise<void> {
    if (this.#isOut(node)) return
    if (!this.#testnet.running(node)) return await this.#onDeath(node)
    try {
      await this.#measure(node, atMs)
    } catch {
      // It ended in the meantime. The next round finds out whether it should have.
    }
  }

  async #measure(node: NodePlan, atMs: number): Promise<void> {
    const pid = this.#testnet.pid(node)
    const nodeBefore = timesOf(pid)
    const selfBefore = timesOf('self')
    const loopBefore = performance.eventLoopUtilization()
    const startMs = performance.now()
    const busyBeforeMs = machineBusyMs()
    const stillBeforeMs = this.#stoodStillMs()
    const signal = AbortSignal.timeout(patient(HANGS_MS))
    await answer(this.#testnet.client(node).status.$get({}, { init: { signal } })).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
    const ms = performance.now() - startMs
    const nodeNow = timesOf(pid)
    const selfNow = timesOf('self')
    // While the soak itself is busy, for example with replacing a node's code, it cannot take the answer.
    const { active: activeMs } = performance.eventLoopUtilization(loopBefore)
    const selfMs = Math.max(activeMs, selfNow.waitedMs - selfBefore.waitedMs, this.#stoodStillMs() - stillBeforeMs)
    const excusedMs = nodeNow.waitedMs - nodeBefore.waitedMs + selfMs
    const ranMs = nodeNow.ranMs - nodeBefore.ranMs
    const busyMs = machineBusyMs() - busyBeforeMs
    if (this.#isOut(node)) return
    this.answers.push({ node: node.name, ms, lateMs: lateness({ ms, excusedMs, ranMs, busyMs }) })
    this.memory.push({ node: node.name, atMs, mib: residentMib(pid) })
  }

  async #list(node: NodePlan): Promise<void> {
    if (this.#isOut(node)) return
    const client = this.#testnet.client(node)
    const init = { signal: AbortSignal.timeout(patient(HANGS_MS)) }
    for await (const _ of bytes(client.receipts.$get({ query: {} }, { init })));
    await answer(client.jobs.$get({ query: {} }, { init }))
  }
}

/**
 * How long the main thread of a process has run, and how long it was ready to run while the machine did something else. 0
 * if the kernel does not count it.
 */
function timesOf(pid: number | 'self'): { ranMs: number; waitedMs: number } {
  if (!IS_COUNTED) return { ranMs: 0, waitedMs: 0 }
  const [ranNs = 0, waitedNs = 0] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ').map(Number)
  return { ranMs: ranNs / 1e6, waitedMs: waitedNs / 1e6 }
}

/** How long anything on this machine has waited for a core or a disk. All the time if the kernel does not count it. */
function machineBusyMs(): number {
  try {
    const totals = ['cpu', 'io'].map((name) =>
      /^some .*total=(\d+)/.exec(readFileSync(`/proc/pressure/${name}`, 'utf8'))
    )
    return totals.reduce((sum, total) => sum + Number(total?.[1]) / 1000, 0)
  } catch {
    return performance.now()
  }
}

function residentMib(pid: number): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / MIB
}
