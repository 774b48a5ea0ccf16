/**
 * Lists what a node has on this host: namespaces, links, tables, processes, sockets, cgroups, mounts and files. Tests
 * of the invariant I10 take the list when nothing runs and compare it after each job. It is read from the host itself
 * and not from the node's records, which could be wrong.
 */
import { existsSync, globSync, readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { runIn } from '../../node/machine/privileged/host/command.ts'
import { leftovers } from '../../node/machine/privileged/_leftovers.ts'
import { allPids, commandLine, identifyProcess } from '../../node/machine/privileged/host/process-table.ts'
import { ownerName, jobName } from '../../node/lease/work/names.ts'
import type { NodePlan } from './plan.ts'

/** A node with its peer id and all leases that it ever had (`job/attempt`). */
export interface InventoryNode {
  plan: NodePlan
  peer: string
  leases: readonly string[]
}

const NETNS = '/run/netns'

/**
 * The list of one node, as sorted lines that begin with the kind of thing. They have no process ids, so that equal
 * states give equal lists.
 */
export async function inventory({ plan, peer, leases }: InventoryNode): Promise<string[]> {
  const owner = ownerName(peer)
  const lines = [
    ...namespaces(plan.namespace, owner),
    ...(await networkOfNamespace(plan.namespace)),
    ...processes(plan.namespace, owner),
    ...cgroups(owner),
    ...mounts(plan.dataDir, owner),
    ...files(plan.dataDir),
    ...(await namedAfterLeases({ plan, peer, leases }))
  ]
  return lines.map(normalize).sort()
}

/**
 * Replaces names and ports that change. Each node keeps one network ready for its next job, and that network's name and
 * port are new each time.
 */
function normalize(line: string): string {
  return line.replaceAll(/(?<=sw|-)w[0-9a-f]{9}/g, 'READY').replace(/^(socket udp \S+):[0-9]+$/, '$1')
}

/** Everything on this host that has the name of a lease that the node ever had. */
async function namedAfterLeases({ plan, peer, leases }: InventoryNode): Promise<string[]> {
  const names = leases.map((lease) => {
    const [job = '', attempt = '0'] = lease.split('/')
    return jobName(peer, job, Number(attempt))
  })
  return await leftovers({ owner: ownerName(peer), names, stateDir: join(plan.dataDir, 'host') })
}

function namespaces(place: string, owner: string): string[] {
  return readdirSync(NETNS)
    .filter((name) => name === place || name.startsWith(`swarm-${owner}-`))
    .map((name) => `namespace ${name}`)
}

/**
 * Links, nft tables and sockets of one namespace. Only listening and bound sockets count, since connections come and
 * go.
 */
async function networkOfNamespace(place: string): Promise<string[]> {
  const run = async (...argv: [string, ...string[]]) =>
    (await runIn(join(NETNS, place), argv)).split('\n').filter((line) => line !== '')
  const [links, tables, sockets] = await Promise.all([
    run('ip', '-o', 'link'),
    run('nft', 'list', 'tables'),
    run('ss', '-Hlntu')
  ])
  return [
    ...links.map((line) => `link ${/^[0-9]+: ([^:@\s]+)/.exec(line)?.[1]}`),
    ...tables.map((line) => `table ${line}`),
    ...sockets.map((line) => line.split(/\s+/)).map(([kind, , , , address]) => `socket ${kind} ${address}`)
  ]
}

/** Processes in the node's network namespace or in one of its cgroups. */
function processes(place: string, owner: string): string[] {
  const network = statSync(join(NETNS, place)).ino
  return allPids()
    .filter(
      (pid) =>
        identifyProcess(pid) !== undefined &&
        (networkOf(pid) === network || read(`/proc/${pid}/cgroup`).includes(`/swarm-${owner}/`))
    )
    .map(
      (pid) =>
        `process ${commandLine(pid)
          .map((word) => basename(word))
          .join(' ')}`
    )
}

function networkOf(pid: number): number {
  try {
    return Number(/[0-9]+/.exec(readlinkSync(`/proc/${pid}/ns/net`))?.[0])
  } catch {
    return 0
  }
}

function cgroups(owner: string): string[] {
  const roots = new Set(
    read('/proc/self/mounts')
      .split('\n')
      .flatMap((line) => {
        const [, point = '', type = ''] = line.split(' ')
        return type.startsWith('cgroup') ? [point] : []
      })
  )
  return [...roots].flatMap((root) => globSync(join(root, `swarm-${owner}`, '*/')).map((path) => `cgroup ${path}`))
}

function mounts(dataDir: string, owner: string): string[] {
  return read('/proc/self/mounts')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '')
    .filter((point) => point.startsWith(`${dataDir}/`) || point.includes(`swarm-${owner}-`))
    .map((point) => `mount ${point}`)
}

function files(dataDir: string): string[] {
  return ['host/jobs', 'host/records', 'work'].flatMap((folder) => {
    const path = join(dataDir, folder)
    return existsSync(path) ? readdirSync(path).map((entry) => `file ${folder}/-${entry}`) : []
  })
}

function read(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
