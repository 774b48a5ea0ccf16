/**
 * Work that was submitted before a node was confined has no grants. This lists those that it would have got, so that
 * named datasets, unfinished jobs and workloads keep working.
 */
import { isAbsolute, join } from 'node:path'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { outputGrant } from '../../core/disk/granted.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { storeFolder } from '../../core/store/errors.ts'
import { openStore } from '../../core/store/store.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { DataLibrary } from '../../files/data/library.ts'
import { JobFiles } from '../../files/transfer/job-files.ts'
import { namesIn } from '../../machine/privileged/host/read.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { EARLIER_GRANTS_FILE, type EarlierGrant } from '../../machine/privileged/monitor/grants/grant.ts'
import { fileGrants, jobsOwner, ownerNamed } from '../http/grants/needs.ts'

/** The paths that one owner of grants uses. */
interface Use extends Pick<EarlierGrant, 'owner' | 'endsAt'> {
  inputs: string[]
  output?: string | undefined
}

const WORKLOAD_FILES = [
  ['maps', 'map.json'],
  ['studies', 'study.json'],
  ['steps', 'steps.json'],
  ['services', 'service.json']
] as const

/** Does nothing once the directory is marked as confined, because the node could then have planted any path. */
export async function saveEarlierGrants(dataDir: string): Promise<void> {
  if (hasRootSettings(dataDir) || namesIn(storeFolder(dataDir)).length === 0) return
  const uses = [...(await usesInStore(dataDir)), ...usesOfWorkloads(dataDir)]
  const isOutside = (path: string): boolean => isAbsolute(path) && !isWithin(path, dataDir)
  const grants = uses.flatMap(({ inputs, output = '', ...owner }): EarlierGrant[] => {
    const wanted = fileGrants(inputs.filter(isOutside))
    if (isOutside(output)) wanted.push({ path: outputGrant(output), access: 'write' })
    return wanted.map((grant) => ({ ...grant, ...owner }))
  })
  const distinct = new Map(grants.map((grant) => [JSON.stringify(grant), grant]))
  replaceFileSync(join(dataDir, 'host', EARLIER_GRANTS_FILE), JSON.stringify([...distinct.values()]))
}

async function usesInStore(dataDir: string): Promise<Use[]> {
  const store = await openStore({ dir: dataDir })
  const library = new DataLibrary(store.data)
  const files = new JobFiles(join(dataDir, 'jobs'), store.jobs)
  try {
    await library.open()
    await files.open()
  } finally {
    await store.close()
  }
  const datasets = library.names().map(({ name, path }) => ({ owner: ownerNamed('data', name), inputs: [path] }))
  const owner = jobsOwner(0)
  const jobs = files.unfinished().map(({ output, data = [], image }) => ({
    ...owner,
    output,
    inputs: [...data.map(({ root }) => root), image?.root ?? '']
  }))
  return [...datasets, ...jobs]
}

function usesOfWorkloads(dataDir: string): Use[] {
  return WORKLOAD_FILES.flatMap(([kind, file]) =>
    namesIn(join(dataDir, kind)).flatMap((name) => {
      const state = readJsonSync<{ output?: string; end?: object }>(join(dataDir, kind, name, file))
      if (state === undefined || state.end !== undefined) return []
      return { owner: ownerNamed(kind, name), inputs: inputsIn(state), output: state.output }
    })
  )
}

/** The paths of images, datasets and a map's sources, wherever a kind of workload keeps them in its state. */
function inputsIn(state: unknown, isInput = false): string[] {
  if (typeof state !== 'object' || state === null) return []
  return Object.entries(state).flatMap(([key, value]) => {
    if (typeof value !== 'string') return inputsIn(value, isInput || key === 'data' || key === 'sources')
    return key === 'image' || (isInput && (key === 'path' || key === 'convertedFrom')) ? value : []
  })
}
