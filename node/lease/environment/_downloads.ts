/** For tests: packages, models and Pythons, which are downloaded once into a cache. A failed download fails the test. */
import { createHash } from 'node:crypto'
import { createWriteStream, existsSync } from 'node:fs'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { execa } from 'execa'
import { withFileLock } from '../../core/disk/file-lock.ts'
import { cacheFolder } from '../../core/disk/user-folders.ts'
import { HubClient, Repository } from '../../files/models/hub-client.ts'
import { PUBLIC_HUB } from '../../files/models/named-hub.ts'
import { findEnvironment } from './environment.ts'
import { takeIndexes } from './packages/indexes.ts'
import { findSystemPython, findPython } from './python.ts'
import { standalonePython } from './standalone.ts'

export const DOWNLOADS: string = join(cacheFolder(), 'swarm-downloads')
/** The limit of one download. A test that waits for it needs a timeout above this. */
export const DOWNLOAD_MS = 20 * 60_000

/** Returns a folder called `name`, which `fill` has filled in this process or in another one that had the same `key`. */
export async function cached(
  name: string,
  key: unknown,
  fill: (folder: string, signal: AbortSignal) => Promise<unknown>
): Promise<string> {
  const folder = join(DOWNLOADS, createHash('sha256').update(JSON.stringify(key)).digest('hex').slice(0, 16), name)
  const signal = AbortSignal.timeout(DOWNLOAD_MS)
  const make = async (): Promise<void> => {
    if (existsSync(folder)) return
    const aside = `${folder}.${process.pid}`
    try {
      await mkdir(aside, { recursive: true })
      await fill(aside, signal)
      if (!existsSync(folder)) await rename(aside, folder)
    } finally {
      await rm(aside, { recursive: true, force: true })
    }
  }
  await withFileLock(`${folder}.lock`, make, () => {}, signal)
  return folder
}

/** Wheels must fit this one. It has pip. */
export async function pythonOfJobs(): Promise<string> {
  return (await findEnvironment())?.python ?? (await findPython()).executable
}

/**
 * Downloads wheels with their dependencies, from the indexes that this machine's pip is configured with.
 * @param requirements texts of requirements files, each of which is resolved alone
 */
export async function downloadWheels(...requirements: string[]): Promise<string> {
  const python = await pythonOfJobs()
  const texts = requirements.map((text) => takeIndexes(text).text)
  return await cached('wheels', [python, texts], async (folder, cancelSignal) => {
    const file = join(folder, 'requirements.txt')
    const download = ['-m', 'pip', 'download', '--quiet', '--only-binary=:all:', '--dest', folder, '-r', file]
    for (const text of texts) {
      await writeFile(file, text)
      await execa(python, download, { cancelSignal })
    }
    await rm(file)
  })
}

/**
 * A folder for the PYTHONPATH of `python3` that has these requirements.
 * @param fromSource the packages to build, because they have no wheel
 */
export async function downloadPackages(requirements: string[], fromSource: string[] = []): Promise<string> {
  const { stdout: version } = await execa('python3', ['--version'])
  return await cached('packages', [version, requirements], async (folder, cancelSignal) => {
    // The system's Python may have no pip of its own.
    const venv = join(folder, '.venv')
    await execa('python3', ['-m', 'venv', venv], { cancelSignal })
    const formats = ['--only-binary=:all:', ...fromSource.map((name) => `--no-binary=${name}`)]
    const install = ['install', '--quiet', '--no-compile', ...formats, '--target', folder, ...requirements]
    await execa(join(venv, 'bin', 'pip'), install, { cancelSignal })
    await rm(venv, { recursive: true })
  })
}

/** The variables with which pip and uv use only the wheels in a folder. */
export function indexOf(folder: string): Record<string, string> {
  return { PIP_CONFIG_FILE: '/dev/null', PIP_NO_INDEX: '1', PIP_FIND_LINKS: folder }
}

/** Whether the configured indexes have this version of a package. */
export async function isOnOffer(name: string, version: string): Promise<boolean> {
  const { stdout } = await execa(await pythonOfJobs(), ['-m', 'pip', 'index', 'versions', name], { timeout: 300_000 })
  return stdout.split(/[\s,]+/).includes(version)
}

/** Downloads the files of a model whose paths match. The folder has the name of the model, without its owner. */
export async function downloadModel(model: string, paths: RegExp): Promise<string> {
  return await cached(basename(model), [model, paths.source], async (folder, signal) => {
    const client = new HubClient(PUBLIC_HUB)
    const get = async (url: string) => {
      const { status, body } = await client.get(url, { signal })
      if (status !== 200) throw new Error(`${url} answers ${status}`)
      return body
    }
    try {
      const repository = new Repository(client, model, signal)
      const { sha, siblings } = (await json(await get(`${repository.api}/revision/main`))) as Revision
      for (const { rfilename: path } of siblings.filter(({ rfilename }) => paths.test(rfilename))) {
        await mkdir(dirname(join(folder, path)), { recursive: true })
        await pipeline(await get(repository.fileUrl(sha, path)), createWriteStream(join(folder, path)), { signal })
      }
    } finally {
      client.close()
    }
  })
}

interface Revision {
  sha: string
  siblings: Array<{ rfilename: string }>
}

/** The executable of a version such as `3.13`: the machine's own, or else that of conda-forge. */
export async function downloadPython(minor: string): Promise<string> {
  const options = {
    root: join(DOWNLOADS, 'swarm', 'environments'),
    onProgress: () => {},
    signal: AbortSignal.timeout(DOWNLOAD_MS)
  }
  return ((await findSystemPython(minor)) ?? (await standalonePython(minor, options))).executable
}
