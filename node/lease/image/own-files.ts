/** Keeps the files of an image within reach of its programs, although Swarm mounts folders into it and starts them in `/work`. */
import { readdir, readFile, stat } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { someNames } from '../../core/text/some-names.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import type { ImageSpec } from '../../machine/privileged/verbs.ts'
import { Inside } from '../sandbox/spec.ts'
import { namesInLayer, readFromLayers, realPathIn, statIn } from './layer-files.ts'
import type { ImageSettings } from './settings.ts'

/** Only the worker of a map reads these inside an image. */
const FOR_WORKERS: readonly string[] = [Inside.sent, Inside.changes]
const MOUNTED: readonly string[] = [Inside.data, Inside.ray, Inside.swarm, Inside.ssh, ...FOR_WORKERS]

const MAX_NAMED = 5

export interface ImageJob {
  command: readonly string[]
  /** Whether a working directory was uploaded. */
  hasFiles: boolean
  isMapWorker: boolean
  dataSets: readonly string[]
}

export interface ImageLayout extends Required<Pick<ImageSpec, 'kept' | 'belowWork'>> {
  settings: ImageSettings
  /** The image's WORKDIR, without links. */
  workdir: string
  /** One sentence for each file or folder of the image that the job cannot see. */
  hidden: string[]
}

/** @param layers host folders of the layers, the highest first */
export function layOut(image: ImageSettings, layers: readonly string[], job: ImageJob): ImageLayout {
  const workdir = realPathIn(layers, image.folder)
  const hasOwn = (path: string): boolean =>
    isWithin(workdir, path) || layers.some((layer) => namesInLayer(layer, path.slice(1)).length > 0)
  const own = MOUNTED.map((path) => [path, realPathIn(layers, path)] as const).filter(([, real]) => hasOwn(real))
  const isCovered = (path: string): boolean => job.isMapWorker && FOR_WORKERS.includes(path)
  const sets = job.dataSets.map((name) => realPathIn(layers, `${Inside.data}/${name}`))
  const hidden = [
    ...own.flatMap(([path]) => (isCovered(path) ? [`a map cannot see the image's own ${path}`] : [])),
    ...sets.flatMap((path) =>
      statIn(layers, path) ? [`a dataset hides the image's own ${path}; give it another name to see both`] : []
    )
  ]
  // The image's own program counts on the files of its WORKDIR, also if it starts in /work.
  const program = [...image.entrypoint, ...(isSame(job.command, image.command ?? []) ? job.command : [])]
  const usesWorkdir = job.hasFiles && workdir !== '/' && program.some((word) => refersTo(layers, workdir, word))
  const work = realPathIn(layers, Inside.work)
  const belowWork = [...(usesWorkdir ? [workdir] : []), work].filter(
    (path, at, all) =>
      statIn(layers, path)?.isDirectory() === true && !all.slice(at + 1).some((other) => overlap(path, other))
  )
  const entrypoint = image.entrypoint.map((word, at) => absolute(layers, workdir, word, at === 0))
  return {
    settings: job.hasFiles ? { ...image, entrypoint, folder: Inside.work } : image,
    kept: Object.fromEntries(own.filter(([path]) => !isCovered(path))),
    belowWork,
    workdir,
    hidden
  }
}

/**
 * A sentence about the files of the image that uploaded ones with other content hide in `/work`, if there are any.
 * @param belowWork as `layOut` returns it
 * @param upload the host folder with the uploaded files
 */
export async function hiddenByUpload(
  layers: readonly string[],
  belowWork: readonly string[],
  upload: string
): Promise<string[]> {
  const hidden: string[] = []
  const walk = async (below: string, folder: string): Promise<void> => {
    for (const entry of await readdir(join(upload, folder), { withFileTypes: true })) {
      const name = posix.join(folder, entry.name)
      const path = posix.join(below, name)
      const own = statIn(layers, path)
      if (own === undefined) continue
      const file = join(upload, name)
      if (entry.isDirectory() && own.isDirectory()) await walk(below, name)
      else if (
        !entry.isFile() ||
        !own.isFile() ||
        !(await isCopy(file, own.size, readFromLayers(layers, path.slice(1))))
      )
        hidden.push(path)
    }
  }
  for (const below of belowWork) await walk(below, '')
  if (hidden.length === 0) return []
  return [`in /work, uploaded files hide the image's own ${someNames(hidden.toSorted(), MAX_NAMED)}`]
}

/** Many images are built from the uploaded folder. Files that are too large for `readFromLayers` count as different. */
async function isCopy(file: string, size: number, content: string): Promise<boolean> {
  return content.length === size && (await stat(file)).size === size && (await readFile(file, 'latin1')) === content
}

/** The absolute path of a word that names a file of the WORKDIR, so that no uploaded file takes its place. */
function absolute(layers: readonly string[], workdir: string, word: string, isProgram: boolean): string {
  // A program without a slash is looked up in PATH, and a plain word may be a subcommand.
  if (word.startsWith('/') || !(isProgram ? /\// : /[./]/).test(word)) return word
  const path = posix.join(workdir, word)
  return statIn(layers, realPathIn(layers, path))?.isFile() === true ? path : word
}

/** Whether a word names something in the WORKDIR, as `./run.sh`, `app.main:api` and `exec python main.py` do. */
function refersTo(layers: readonly string[], workdir: string, word: string): boolean {
  return word.split(/[\s"'=:;&|]+/).some((part) => {
    const [module = ''] = part.split('.')
    const paths = [part, module, `${module}.py`].map((name) => posix.resolve(workdir, name))
    return paths.some((path) => path.startsWith(`${workdir}/`) && statIn(layers, path) !== undefined)
  })
}

/** An overlay refuses layers of which one contains the other. */
function overlap(one: string, other: string): boolean {
  return isWithin(one, other) || isWithin(other, one)
}

function isSame(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((word, at) => word === other[at])
}
