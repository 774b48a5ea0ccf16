/** Finds what jobs could reveal to strangers while their owner has not chosen who may run them. */
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
import { relationOf } from '../../../protocol/requester/audience.ts'
import { isHubAddress } from '../../files/models/address.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { findSources, type InputFile, inputFiles } from '../../workloads/maps/inputs/sources.ts'

const MAX_NAMES = 3

/** The private parts of a job without `only`. It has no values of variables. */
export interface JobContents {
  /** Names of variables, or of files that hold them. */
  variables: string[]
  data: Array<{ name: string; path?: string | undefined }>
  /** The inputs of a map. Only files count: numbers and words are part of the command. */
  inputs: string[]
  /** The directory that `inputs` are relative to. */
  from: string
}

/**
 * A sentence that names what strangers may receive. Undefined if there is nothing to warn of.
 * It does not depend on a plan: spares, retries and later jobs of a workload can go to any provider.
 */
export async function exposureOf(node: SwarmNode, jobs: readonly JobContents[]): Promise<string | undefined> {
  if (node.people.only !== '' || !(await reachesStrangers(node))) return undefined
  const open: Array<JobContents & { files: InputFile[] }> = []
  for (const job of jobs) {
    const files = await filesOf(job)
    // The rule of a dataset restricts the whole job.
    const { audience } = await node.datasetRules.check({
      data: job.data,
      origin: { paths: files.map(({ path }) => path) }
    })
    if (audience === undefined) open.push({ ...job, files })
  }
  const sets = open.flatMap(({ data }) => data).filter(({ path = '' }) => !isHubAddress(path))
  const names = {
    variables: open.flatMap(({ variables }) => variables),
    datasets: sets.map(({ name }) => name),
    'input files': open.flatMap(({ files }) => files.map(({ name }) => name))
  }
  const parts = Object.entries(names).flatMap(([kind, all]) => (all.length === 0 ? [] : `${kind} (${firstOf(all)})`))
  return parts.length === 0 ? undefined : `strangers may receive and read your ${parts.join(' and ')}`
}

/** Peers that are offline or offer nothing count too, because they may bid for a retry. */
async function reachesStrangers(node: SwarmNode): Promise<boolean> {
  const { contacts } = node.people
  if (contacts.confinedTo !== undefined) return false
  const peers = node.peers().filter(({ peer }) => !contacts.banned.includes(peer))
  if (peers.some(({ peer }) => relationOf(contacts, peer) === 'stranger')) return true
  return (await node.status()).network === OPEN_NETWORK
}

async function filesOf({ inputs, from }: JobContents): Promise<InputFile[]> {
  const files: InputFile[][] = []
  // The submission reports inputs that are wrong.
  for (const input of inputs) files.push(inputFiles(await findSources([input], { from, results: [] }).catch(() => [])))
  return files.flat()
}

function firstOf(all: readonly string[]): string {
  const names = [...new Set(all)]
  const more = names.length - MAX_NAMES
  return `${names.slice(0, MAX_NAMES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}
