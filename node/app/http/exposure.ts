/** Finds what jobs could expose to strangers in the open network, if the user has not chosen who may run them. */
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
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
  return parts.length === 0 ? undefined : `strangers may receive and read your ${parts.join(' and ')}`
}

/** In every other network, the default keeps jobs from strangers. */
async function reachesStrangers(node: SwarmNode): Promise<boolean> {
  const { confinedTo, isPrivate } = node.people.contacts
  return confinedTo === undefined && isPrivate !== true && (await node.status()).network === OPEN_NETWORK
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
