/**
 * A member's part in autoscaling. The autoscaler in the lead's sandbox (`node/python/_swarm_scaling`) reports demand,
 * and the workers that it drains. A worker whose raylet exits asks the lead whether that was the cause. The lead then
 * collects its files, and only after that lets the protocol return it.
 */
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { Queue } from '../../core/queues.ts'
import { pause } from '../../core/waiting.ts'
import type { MeshAgent } from '../../files/job-api/mesh-agent.ts'
import { JobApiRefusal, jsonOf, queryOf, reply } from '../../files/job-api/route.ts'
import type { JobApiServer } from '../../files/job-api/server.ts'
import { SCALING_NOTE } from '../../files/transfer/log-notes.ts'
import { outputFolderName } from '../../files/transfer/output-folder.ts'
import { receiveFiles, sendFiles, type WorkerFilesOptions } from './files.ts'

const DRAINED_PATH = '/scaling/drained'
const FILES_PATH = '/scaling/files'
const MAX_REPORT_BYTES = 1 << 20
const ASK_AGAIN_MS = 1000
/** The pauses before each try to collect files. Together they outlast an outage. */
const COLLECT_AFTER_MS = [0, 10_000, 120_000, 360_000]
const COLLECT_SILENCE_MS = 120_000

const AutoscalerReport = z.object({ nodes: z.int().min(0), draining: z.array(z.string()) })

interface Member {
  peer: PeerId
  name: string
  address: string
}

export interface LeaseScalingOptions extends WorkerFilesOptions {
  self: PeerId
  info: () => { driver: PeerId | undefined; range?: { maxNodes: number } | undefined } | undefined
  network: { readonly members: readonly Member[] }
  jobApi: { own: JobApiServer; mesh: JobApiServer; agent: Pick<MeshAgent, 'ask'> }
  program: { say(line: string): Promise<void> }
  onWanted: (nodes: number) => void
  onDrained: (peer: PeerId) => void
}

export class LeaseScaling {
  readonly #options: LeaseScalingOptions
  readonly #collecting = new Queue()
  /** The members that have no raylet any more. Each controller is aborted when its member has left. */
  readonly #drained = new Map<PeerId, AbortController>()
  /** The addresses of the members that have left. */
  readonly #left = new Set<string>()
  #draining: readonly string[] = []
  #wanted = 0

  constructor(options: LeaseScalingOptions) {
    this.#options = options
  }

  /** Adds the routes, if the job has a range of nodes. */
  open(): void {
    const { self, info, jobApi, network } = this.#options
    const { driver, range } = info() ?? {}
    if (range === undefined) return
    if (driver !== self) {
      jobApi.mesh.add({
        prefix: FILES_PATH,
        maxRequests: 1,
        handle: (_, response) => sendFiles(this.#options, response)
      })
      return
    }
    jobApi.own.add({
      prefix: '/scaling',
      handle: async (request, response) => {
        const { data } = AutoscalerReport.safeParse(await jsonOf(request, MAX_REPORT_BYTES))
        if (data === undefined) throw new JobApiRefusal(400, 'the body needs `nodes` and `draining`')
        this.#draining = data.draining
        const wanted = data.nodes && Math.min(data.nodes + this.#drained.size, range.maxNodes)
        if (wanted !== this.#wanted) this.#options.onWanted((this.#wanted = wanted))
        // One at a time, so that a lead without room for their files does not lose all of its workers.
        const isBusy = network.members.some(
          ({ address }) => data.draining.includes(address) && !this.#left.has(address)
        )
        reply(response, 200, { mayDrain: !isBusy })
      }
    })
    jobApi.mesh.add({
      prefix: DRAINED_PATH,
      handle: (request, response) => {
        const member = network.members.find(({ peer }) => peer !== self && peer === queryOf(request).get('peer'))
        if (member === undefined || !this.#draining.includes(member.address)) return reply(response, 409)
        if (!this.#drained.has(member.peer)) this.#giveBack(member).catch(() => {})
        reply(response, 204)
      }
    })
  }

  /** Whether this member's raylet has exited because Ray drained it. If the lead stays silent, the lease ends the wait. */
  async wasDrained(): Promise<boolean> {
    const { self, info, network, jobApi, signal } = this.#options
    const lead = network.members.find(({ peer }) => peer === info()?.driver)
    if (lead === undefined || lead.peer === self) return false
    const request = { method: 'POST', path: `${DRAINED_PATH}?peer=${self}`, signal }
    for (;;) {
      const status = (await jobApi.agent.ask(lead.address, request).catch(() => {}))?.resume().statusCode
      if (status !== undefined && status !== 503) return status === 204
      await pause(ASK_AGAIN_MS, signal)
    }
  }

  lost(peer: PeerId): void {
    for (const member of this.#options.network.members) if (member.peer === peer) this.#left.add(member.address)
    this.#drained.get(peer)?.abort()
    this.#drained.delete(peer)
  }

  async #giveBack(member: Member): Promise<void> {
    const { program, onDrained } = this.#options
    const left = new AbortController()
    this.#drained.set(member.peer, left)
    const signal = AbortSignal.any([left.signal, this.#options.signal])
    const name = outputFolderName(member, [])
    for (const afterMs of COLLECT_AFTER_MS) {
      await pause(afterMs, signal)
      const path = await this.#collecting.run(() => this.#collect(member, name, signal)).catch((error: Error) => error)
      signal.throwIfAborted()
      if (typeof path === 'string') {
        onDrained(member.peer)
        if (path !== '')
          await program.say(`${SCALING_NOTE}${name} is idle; its files are now in the lead's result, in ${path}`)
        return
      }
      if (afterMs === 0)
        await program.say(
          `${SCALING_NOTE}${name} runs no more tasks, but stays in the job to keep its files: ${path.message}`
        )
    }
  }

  async #collect({ address }: Member, folder: string, signal: AbortSignal): Promise<string> {
    const request = { method: 'GET', path: FILES_PATH, signal, silenceMs: COLLECT_SILENCE_MS }
    const response = await this.#options.jobApi.agent.ask(address, request)
    try {
      if (response.statusCode !== 200) throw new Error(`it answered with status ${response.statusCode}`)
      return await receiveFiles(this.#options, response, folder)
    } finally {
      response.destroy()
    }
  }
}
