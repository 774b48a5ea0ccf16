/** Finds what jobs could expose to strangers' providers, if the user has not chosen who may run them. */
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
import { relationOf } from '../../../protocol/requester/audience.ts'
import { othersText } from '../../core/text/only.ts'
import { isHubAddress } from '../../files/models/address.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { findSources, type InputFile, inputFiles } from '../../workloads/maps/inputs/sources.ts'

const MAX_NAMES = 3

/**
 * The potentially private parts of a job that is not restricted to certain providers (`--only`). Variable values are
 * not included.
 */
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
 * Returns a sentence that lists what strangers may receive, or undefined if there is nothing to warn about. It ignores
 * the current plan, because spare providers, retries and a workload's later jobs can involve any provider.
 */
export async function exposureOf(node: SwarmNode, jobs: readonly JobContents[]): Promise<string | undefined> {
  if (node.people.only !== '' || !(await reachesStrangers(node))) return undefined
  const unrestricted: Array<JobContents & { files: InputFile[] }> = []
  for (const job of jobs) {
    const files = await filesOf(job)
    // A dataset's privacy rule restricts the whole job.
    const { audience } = await node.datasetRules.check({
      data: job.data,
      origin: { paths: files.map(({ path }) => path) }
    })
    if (audience === undefined) unrestricted.push({ ...job, files })
  }
  const datasets = unrestricted.flatMap(({ data }) => data).filter(({ path = '' }) => !isHubAddress(path))
  const names = {
    variables: unrestricted.flatMap(({ variables }) => variables),
    datasets: datasets.map(({ name }) => name),
    'input files': unrestricted.flatMap(({ files }) => files.map(({ name }) => name))
  }
  const parts = Object.entries(names).flatMap(([kind, all]) =>
    all.length === 0 ? [] : `${kind} (${truncatedList(all)})`
  )
  const others = othersText(node.people.contacts.isPrivate === true)
  return parts.length === 0 ? undefined : `${others} may receive and read your ${parts.join(' and ')}`
}

/**
 * Whether a job could run on a stranger's provider. Peers that are offline or offer nothing count too, because they may
 * bid for a retry.
 */
async function reachesStrangers(node: SwarmNode): Promise<boolean> {
  const { contacts } = node.people
  if (contacts.confinedTo !== undefined) return false
  const peers = node.peers().filter(({ peer }) => !contacts.banned.includes(peer))
  if (peers.some(({ peer }) => relationOf(contacts, peer) === 'stranger')) return true
  return (await node.status()).network === OPEN_NETWORK
}

async function filesOf({ inputs, from }: JobContents): Promise<InputFile[]> {
  const files: InputFile[][] = []
  // Ignore invalid inputs here; the submission reports them.
  for (const input of inputs) files.push(inputFiles(await findSources([input], { from, results: [] }).catch(() => [])))
  return files.flat()
}

function truncatedList(all: readonly string[]): string {
  const names = [...new Set(all)]
  const omittedCount = names.length - MAX_NAMES
  return `${names.slice(0, MAX_NAMES).join(', ')}${omittedCount > 0 ? ` and ${omittedCount} more` : ''}`
}
