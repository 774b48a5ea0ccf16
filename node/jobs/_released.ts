/** Opens data folders that nodes of earlier releases have left. */
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { Level } from 'level'
import { extract } from 'tar'
import type { Clock } from '../core/clock.ts'
import { type Config, loadConfig } from '../core/config/index.ts'
import { swarmVersion } from '../core/installation.ts'
import { relocate } from './_golden/_relocate.ts'
import { createNode } from './create.ts'
import type { SwarmNode } from './node.ts'

/** The nodes' clock starts one minute after their last job, because nodes forget ended jobs after a while. */
const START_AT = {
  '0.1.0': Date.UTC(2026, 11, 20, 19, 13, 30),
  '0.2.0': Date.UTC(2026, 11, 22, 1, 43, 30),
  '0.3.0': Date.UTC(2026, 11, 26, 9, 5, 58),
  '0.4.0': Date.UTC(2026, 11, 29, 2, 12, 44),
  '0.5.0': Date.UTC(2026, 11, 31, 4, 38, 41),
  '0.6.0': Date.UTC(2027, 0, 1, 9, 55, 9),
  '0.7.0': Date.UTC(2027, 0, 3, 12, 35, 36),
  '0.8.0': Date.UTC(2027, 0, 4, 22, 28, 57),
  '0.9.0': Date.UTC(2027, 0, 9, 17, 20, 34)
}
export type Release = keyof typeof START_AT
export const RELEASES = Object.keys(START_AT) as Release[]

/** The other releases' data folders name their network. */
const NETWORKS: Partial<Record<Release, string>> = {
  '0.1.0': 'testnet-ae9e62',
  '0.2.0': 'testnet-ae9e62',
  '0.5.0': 'lab',
  '0.6.0': 'lab',
  '0.7.0': 'lab',
  '0.8.0': 'lab',
  '0.9.0': 'lab'
}

export const networkOf = (release: Release): string => NETWORKS[release] ?? 'lab'

/** The project of the user who had these nodes. */
const PROJECT = '/home/ann/project'
/** The files that name the project's folder, which is in another place after unpacking. */
const WITH_PROJECT_PATH: Record<Exclude<Release, '0.9.0'>, string[]> = {
  '0.1.0': [],
  '0.2.0': ['requester/services/chat/service.json', 'requester/studies/rates/study.json'],
  '0.3.0': [
    'ann/maps/count/map.json',
    'ann/steps/steps/steps.json',
    'printed/ann-maps-count.json',
    'printed/ann-steps-steps.json'
  ],
  '0.4.0': [
    'ann/maps/squares/map.json',
    'ann/services/chat/service.json',
    'ann/steps/steps/steps.json',
    'ann/studies/rates/study.json',
    'printed/ann-maps-squares.json',
    'printed/ann-steps-steps.json',
    'printed/ann-studies-rates.json'
  ],
  '0.5.0': [],
  '0.6.0': ['ann/jobs/j-57867e753c6f3f42/deferred/submission.json', 'printed/ann-jobs.json'],
  // Its workloads have checksums, so they keep the old place.
  '0.7.0': ['printed/ann-jobs.json'],
  '0.8.0': [
    'ann/submissions/j-9079f2b23dc4a7c7.json',
    'ann/submissions/applied/j-9079f2b23dc4a7c7/changes.json',
    'printed/ann-jobs.json',
    'printed/undo.json'
  ]
}

/** Changes the project's folder in a store's JSON records, so that unfinished jobs write their results there. */
export async function moveProject(storeDir: string, project: string): Promise<void> {
  await using store = new Level(storeDir)
  for await (const [key, value] of store.iterator())
    if (value.includes(`"${PROJECT}`)) await store.put(key, value.replaceAll(PROJECT, project))
}

async function unpack(t: ExecutionContext, archive: string): Promise<string> {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-released-')))
  t.teardown(() => rmSync(dir, { recursive: true, maxRetries: 20 }))
  // A result has a link with an absolute target, and its large files repeat one line.
  const options = { preservePaths: true, maxDecompressionRatio: 10_000 }
  await extract({ file: join(import.meta.dirname, '_golden', archive), cwd: dir, ...options })
  return dir
}

/** Unpacks the node and the projects of Bea, a user of 0.9.0. They lie apart from the lab's, because they are large. */
export async function unpackResults(t: ExecutionContext): Promise<string> {
  return await relocate(await unpack(t, 'results-0.9.0.tar.zst'))
}

/** Unpacks the data folders of a release, and returns the folder that they are in. */
export async function unpackOld(t: ExecutionContext, release: Release): Promise<string> {
  const dir = await unpack(t, `data-folders-${release}.tar.${release < '0.4.0' ? 'gz' : 'zst'}`)
  if (release === '0.9.0') return await relocate(dir)
  const project = join(dir, 'project')
  if (release === '0.2.0') {
    mkdirSync(join(project, 'base'), { recursive: true })
    writeFileSync(join(project, 'base', 'config.json'), 'tiny\n')
  }
  for (const file of WITH_PROJECT_PATH[release].map((name) => join(dir, name)))
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(PROJECT, project))
  if (release >= '0.6.0') await moveProject(join(dir, 'ann', 'store'), project)
  return dir
}

export function clockOf(release: Release): Clock {
  const startMono = performance.now()
  return {
    monoMs: () => Math.floor(performance.now()),
    wallMs: () => Math.floor(START_AT[release] + performance.now() - startMono)
  }
}

/** Starts a node of this version with a data folder. It reaches no others than those of `bootstrap`, on this machine. */
export async function startOld(
  t: ExecutionContext,
  release: Release,
  dataDir: string,
  bootstrap = '',
  settings: Record<string, string> = {}
): Promise<{ node: SwarmNode; config: Config }> {
  const network = NETWORKS[release]
  const { config } = loadConfig(
    {
      dataDir,
      ...(network === undefined ? {} : { network }),
      profile: 'testnet',
      listen: '/ip4/127.0.0.1/tcp/0',
      mdns: false,
      offer: false,
      ...(bootstrap === '' ? {} : { bootstrap }),
      ...settings
    },
    {}
  )
  const node = await createNode({ config, version: swarmVersion(), overrides: { clock: clockOf(release) } })
  t.teardown(async () => await node.close())
  return { node, config }
}
