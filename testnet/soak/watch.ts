/** Polls every node continuously, and measures its response time and memory use. */
import { existsSync, readFileSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { responseJson, responseBytes } from '../../node/app/http/client.ts'
import type { NodePlan } from '../local/plan.ts'
import type { Testnet } from '../local/testnet.ts'
import { adjustedLatencyMs, scaleTimeout } from './patience.ts'
import type { ResponseSample, MemorySample } from './verdict.ts'

const POLL_INTERVAL_MS = 1_000
/** Every this many polls, also list all jobs and receipts, as a user viewing a year of history would. */
const POLLS_PER_LIST = 15
/** The request timeout, after which a node counts as hung. */
const HANG_TIMEOUT_MS = 60_000
const TICK_MS = 100
const KIB_PER_MIB = 1024
const HAS_SCHEDSTAT = existsSync('/proc/self/schedstat')

export class Watch {
  /** The measured response times. */
  readonly answers: ResponseSample[] = []
  readonly memory: MemorySample[] = []
  #testnet: Testnet
  #isFaulted: (node: NodePlan) => boolean
  #onUnexpectedExit: (node: NodePlan) => Promise<void>
  #tickedAt = performance.now()
  #stalledMsAtLastTick = 0

  /**
   * @param isFaulted whether a node is affected by a fault, and so need not respond
   * @param onUnexpectedExit called when a node has exited without an injected fault
   */
  constructor(
    testnet: Testnet,
    isFaulted: (node: NodePlan) => boolean,
    onUnexpectedExit: (node: NodePlan) => Promise<void>
  ) {
    this.#testnet = testnet
    this.#isFaulted = isFaulted
    this.#onUnexpectedExit = onUnexpectedExit
  }

  async run(signal: AbortSignal): Promise<void> {
    const startMs = performance.now()
    const pollLoop = async (node: NodePlan): Promise<void> => {
      for (let count = 1; !signal.aborted; count++) {
        await this.#poll(node, performance.now() - startMs)
        if (count % POLLS_PER_LIST === 0) await this.#list(node).catch(() => {})
        await sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => {})
      }
    }
    this.#tickedAt = startMs
    const tickTimer = setInterval(() => {
      this.#stalledMsAtLastTick = this.#stalledMs()
      this.#tickedAt = performance.now()
    }, TICK_MS)
    await Promise.all(this.#testnet.nodes.map(pollLoop)).finally(() => clearInterval(tickTimer))
  }

  /**
   * The total time for which this process has been stalled. This catches pauses of the whole machine, which no kernel
   * counter reports.
   */
  #stalledMs(): number {
    return this.#stalledMsAtLastTick + Math.max(0, performance.now() - this.#tickedAt - TICK_MS)
  }

  async #poll(node: NodePlan, atMs: number): Promise<void> {
    if (this.#isFaulted(node)) return
    if (!this.#testnet.running(node)) return await this.#onUnexpectedExit(node)
    try {
      await this.#measure(node, atMs)
    } catch {
      // The node exited in the meantime. The next poll checks whether that was expected.
    }
  }

  async #measure(node: NodePlan, atMs: number): Promise<void> {
    const pid = this.#testnet.pid(node)
    const nodeBefore = schedulerTimesOf(pid)
    const selfBefore = schedulerTimesOf('self')
    const loopBefore = performance.eventLoopUtilization()
    const startMs = performance.now()
    const busyBeforeMs = machineBusyMs()
    const stalledBeforeMs = this.#stalledMs()
    const signal = AbortSignal.timeout(scaleTimeout(HANG_TIMEOUT_MS))
    await responseJson(this.#testnet.client(node).status.$get({}, { init: { signal } })).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
    const ms = performance.now() - startMs
    const nodeNow = schedulerTimesOf(pid)
    const selfNow = schedulerTimesOf('self')
    // The test cannot read the response while its own event loop is busy, for example replacing a node's code.
    const { active: activeMs } = performance.eventLoopUtilization(loopBefore)
    const selfMs = Math.max(activeMs, selfNow.waitedMs - selfBefore.waitedMs, this.#stalledMs() - stalledBeforeMs)
    const excusedMs = nodeNow.waitedMs - nodeBefore.waitedMs + selfMs
    const ranMs = nodeNow.ranMs - nodeBefore.ranMs
    const busyMs = machineBusyMs() - busyBeforeMs
    if (this.#isFaulted(node)) return
    this.answers.push({ node: node.name, ms, lateMs: adjustedLatencyMs({ ms, excusedMs, ranMs, busyMs }) })
    this.memory.push({ node: node.name, atMs, mib: residentMib(pid) })
  }

  async #list(node: NodePlan): Promise<void> {
    if (this.#isFaulted(node)) return
    const client = this.#testnet.client(node)
    const init = { signal: AbortSignal.timeout(scaleTimeout(HANG_TIMEOUT_MS)) }
    for await (const _ of responseBytes(client.receipts.$get({ query: {} }, { init })));
    await responseJson(client.jobs.$get({ query: {} }, { init }))
  }
}

/** The CPU time and the run queue wait time of a process's main thread. Both are 0 if the kernel has no schedstat. */
function schedulerTimesOf(pid: number | 'self'): { ranMs: number; waitedMs: number } {
  if (!HAS_SCHEDSTAT) return { ranMs: 0, waitedMs: 0 }
  const [ranNs = 0, waitedNs = 0] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ').map(Number)
  return { ranMs: ranNs / 1e6, waitedMs: waitedNs / 1e6 }
}

/**
 * The total time in which any process was stalled on CPU or disk (PSI). Without PSI, all elapsed time counts as
 * stalled.
 */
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
  return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / KIB_PER_MIB
}
