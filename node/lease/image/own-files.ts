/**
 * Keeps an image's own files accessible to its programs, even though Swarm mounts directories over them and starts
 * programs in `/work`.
 */
import { readdir, readFile, stat } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { someNames } from '../../core/text/some-names.ts'
import { isWithin, pathsOverlap } from '../../machine/privileged/host/within.ts'
import type { ImageSpec } from '../../machine/privileged/verbs.ts'
import { SandboxPaths } from '../sandbox/spec.ts'
import { namesInLayer, readFromLayers, realPathIn, statIn } from './layer-files.ts'
import type { ImageSettings } from './settings.ts'

/** Mount points that only a map worker uses inside an image. */
const WORKER_MOUNTS: readonly string[] = [SandboxPaths.sent, SandboxPaths.changes]
const SWARM_MOUNTS: readonly string[] = [
  SandboxPaths.data,
  SandboxPaths.ray,
  SandboxPaths.swarm,
  SandboxPaths.ssh,
  ...WORKER_MOUNTS
]

const MAX_NAMES_IN_WARNING = 5

export interface ImageJob {
  command: readonly string[]
  /** Whether a working directory was uploaded. */
  hasFiles: boolean
  isMapWorker: boolean
  dataSets: readonly string[]
}

/**
 * `kept` maps each of Swarm's mount points at which the image's own files stay visible to its real path in the image.
 * `belowWork` lists the image directories that are layered under `/work`.
 */
export interface ImageLayout extends Required<Pick<ImageSpec, 'kept' | 'belowWork'>> {
  settings: ImageSettings
  /** The image's WORKDIR, with symlinks resolved. */
  workdir: string
  /** One warning for each file or directory of the image that the job cannot see. */
  hidden: string[]
}

/**
 * Plans how Swarm's mounts combine with the image's files.
 * @param layers the layers' host directories, topmost first
 */
export function planImageLayout(image: ImageSettings, layers: readonly string[], job: ImageJob): ImageLayout {
  const workdir = realPathIn(layers, image.folder)
  const imageUses = (path: string): boolean =>
    isWithin(workdir, path) || layers.some((layer) => namesInLayer(layer, path.slice(1)).length > 0)
  const conflictingMounts = SWARM_MOUNTS.map((path) => [path, realPathIn(layers, path)] as const).filter(([, real]) =>
    imageUses(real)
  )
  const isHiddenByMount = (path: string): boolean => job.isMapWorker && WORKER_MOUNTS.includes(path)
  const datasetPaths = job.dataSets.map((name) => realPathIn(layers, `${SandboxPaths.data}/${name}`))
  const hidden = [
    ...conflictingMounts.flatMap(([path]) =>
      isHiddenByMount(path) ? [`a map cannot see the image's own ${path}`] : []
    ),
    ...datasetPaths.flatMap((path) =>
      statIn(layers, path) ? [`a dataset hides the image's own ${path}; give it another name to see both`] : []
    )
  ]
  // The image's default program relies on the files in its WORKDIR, even when it starts in /work.
  const program = [...image.entrypoint, ...(isSameCommand(job.command, image.command ?? []) ? job.command : [])]
  const usesWorkdir = job.hasFiles && workdir !== '/' && program.some((arg) => refersTo(layers, workdir, arg))
  const realWorkPath = realPathIn(layers, SandboxPaths.work)
  // overlayfs rejects layers that are nested in each other.
  const belowWork = [...(usesWorkdir ? [workdir] : []), realWorkPath].filter(
    (path, at, all) =>
      statIn(layers, path)?.isDirectory() === true && !all.slice(at + 1).some((other) => pathsOverlap(path, other))
  )
  const entrypoint = image.entrypoint.map((arg, at) => toAbsoluteArg(layers, workdir, arg, at === 0))
  return {
    settings: job.hasFiles ? { ...image, entrypoint, folder: SandboxPaths.work } : image,
    kept: Object.fromEntries(conflictingMounts.filter(([path]) => !isHiddenByMount(path))),
    belowWork,
    workdir,
    hidden
  }
}

/**
 * Returns a warning if uploaded files shadow image files with different content in `/work`.
 * @param belowWork the image directories that are layered under `/work`, from `planImageLayout`
 * @param upload the host directory with the uploaded files
 */
export async function shadowedFileWarnings(
  layers: readonly string[],
  belowWork: readonly string[],
  upload: string
): Promise<string[]> {
  const hidden: string[] = []
  const walk = async (imageDir: string, folder: string): Promise<void> => {
    for (const entry of await readdir(join(upload, folder), { withFileTypes: true })) {
      const name = posix.join(folder, entry.name)
      const path = posix.join(imageDir, name)
      const imageEntry = statIn(layers, path)
      if (imageEntry === undefined) continue
      const file = join(upload, name)
      if (entry.isDirectory() && imageEntry.isDirectory()) await walk(imageDir, name)
      else if (
        !entry.isFile() ||
        !imageEntry.isFile() ||
        !(await isCopy(file, imageEntry.size, readFromLayers(layers, path.slice(1))))
      )
        hidden.push(path)
    }
  }
  for (const imageDir of belowWork) await walk(imageDir, '')
  if (hidden.length === 0) return []
  return [`in /work, uploaded files hide the image's own ${someNames(hidden.toSorted(), MAX_NAMES_IN_WARNING)}`]
}

/**
 * Whether an uploaded file equals the image's, which is common since many images are built from the uploaded directory.
 * Files too large for `readFromLayers` count as different.
 */
async function isCopy(file: string, size: number, content: string): Promise<boolean> {
  return content.length === size && (await stat(file)).size === size && (await readFile(file, 'latin1')) === content
}

/** Makes an argument absolute if it names a file in the WORKDIR, so that an uploaded file cannot shadow it. */
function toAbsoluteArg(layers: readonly string[], workdir: string, arg: string, isProgram: boolean): string {
  // A program without a slash is looked up in PATH, and a bare argument may be a subcommand.
  if (arg.startsWith('/') || !(isProgram ? /\// : /[./]/).test(arg)) return arg
  const path = posix.join(workdir, arg)
  return statIn(layers, realPathIn(layers, path))?.isFile() === true ? path : arg
}

/** Whether an argument refers to a file in the WORKDIR, as `./run.sh`, `app.main:api` and `exec python main.py` do. */
function refersTo(layers: readonly string[], workdir: string, arg: string): boolean {
  return arg.split(/[\s"'=:;&|]+/).some((part) => {
    const [module = ''] = part.split('.')
    const paths = [part, module, `${module}.py`].map((name) => posix.resolve(workdir, name))
    return paths.some((path) => path.startsWith(`${workdir}/`) && statIn(layers, path) !== undefined)
  })
}

function isSameCommand(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((arg, at) => arg === other[at])
}
