/**
 * Loads the dashboard's static files. `scripts/bundle-dashboard.ts` bundles them from `../browser/`: when the npm
 * package is built, or for a clone when a node copies the code. A node that runs directly from the clone bundles them
 * when the dashboard is opened.
 */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { extname, join } from 'node:path'
import { promisify } from 'node:util'
import { SwarmError } from '../../../protocol/errors.ts'
import { CODE_FOLDER, INSTALLED_IN } from '../../core/installation.ts'

export interface DashboardFile {
  body: Buffer
  type: string
}

const PREBUILT_DIR = join(CODE_FOLDER, 'bundle', 'page')
const BUNDLER = join(INSTALLED_IN, 'scripts', 'bundle-dashboard.ts')

const MIME_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml'
}

/**
 * Returns the files keyed by name.
 * @throws SwarmError if a clone lacks the npm packages needed to build the dashboard
 */
export async function readDashboardFiles(): Promise<ReadonlyMap<string, DashboardFile>> {
  if (existsSync(PREBUILT_DIR)) return await readFolder(PREBUILT_DIR)
  const folder = await mkdtemp(join(tmpdir(), 'swarm-page-'))
  try {
    await promisify(execFile)(process.execPath, ['--disable-sigusr1', BUNDLER, CODE_FOLDER, folder])
    return await readFolder(folder)
  } catch (cause) {
    const message = `the dashboard could not be built from ${CODE_FOLDER}: run \`npm install\` there, then restart the node`
    throw new SwarmError('PageError', 'ERR_PAGE', message, { cause })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

async function readFolder(folder: string): Promise<ReadonlyMap<string, DashboardFile>> {
  const names = await readdir(folder)
  const entries = names.map(async (name): Promise<[string, DashboardFile]> => {
    const type = MIME_TYPES[extname(name)] ?? 'application/octet-stream'
    return [name, { type, body: await readFile(join(folder, name)) }]
  })
  return new Map(await Promise.all(entries))
}
