/**
 * Builds a folder's `Dockerfile` with the user's docker, podman or buildah, and imports the result as an image file.
 */
import { constants } from 'node:fs'
import { access, mkdtemp, readFile, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, isAbsolute, join } from 'node:path'
import { ImageError, ImageErrorCode } from '../errors.ts'
import { imageArchitecture } from '../image-manifest.ts'
import type { LocalImage, StoredImages } from '../stored-images.ts'
import { copyContext, DOCKERFILES, hasBindMount, readContext, swarmignoreWarnings } from './build-context.ts'
import { archiveLocator, hashImage } from './image-file.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'

/** An image builder, and its arguments for saving an image to a file. */
interface Builder {
  name: string
  save: (image: string, file: string) => string[]
}

const BUILDERS: readonly Builder[] = [
  { name: 'docker', save: (image, file) => ['save', '-o', file, image] },
  { name: 'podman', save: (image, file) => ['save', '--format', 'docker-archive', '-o', file, image] },
  { name: 'buildah', save: (image, file) => ['push', image, `docker-archive:${file}`] }
]
/** The number of trailing output lines included in a build error. */
const ERROR_TAIL_LINES = 5
const PROBE_TIMEOUT_MS = 20_000

export interface BuildOptions {
  folder: string
  env: NodeJS.ProcessEnv
  signal: AbortSignal
  /** The architecture of each provider that runs images, as Node names it. */
  architectures: (signal: AbortSignal) => Promise<string[]>
  /** Called with each line that the builder prints. */
  onLine: (line: string) => void
}

/** Whether a path is a folder to build, rather than an image file or OCI layout. */
export async function needsImageBuild(path: string): Promise<boolean> {
  const isFolder = (await stat(path).catch(() => undefined))?.isDirectory() === true
  return isFolder && !(await canAccess(join(path, 'oci-layout'), constants.R_OK))
}

/** One message for each path that a build excludes from its context. */
export async function leftOutOfImage(path: string): Promise<string[]> {
  return (await hasContext(path)) ? (await readContext(path)).leftOut : []
}

/** Warns about `.swarmignore`d files that a build may copy into this image. */
export async function imageWarnings(image: string): Promise<string[]> {
  if (!isAbsolute(image) || !(await hasContext(image))) return []
  const warnings = swarmignoreWarnings(image, await readContext(image))
  return warnings.map((warning) => `in the image's build context, ${warning}`)
}

async function hasContext(path: string): Promise<boolean> {
  const found = await Promise.all(DOCKERFILES.map(async (name) => await canAccess(join(path, name), constants.R_OK)))
  return found.includes(true) && (await needsImageBuild(path))
}

/** @throws ImageError build */
export async function buildImage(imageStore: StoredImages, options: BuildOptions): Promise<LocalImage> {
  const { folder, env, signal } = options
  await checkFolder(folder)
  const builder = await findBuilder(options)
  const scratch = await mkdtemp(join(tmpdir(), 'swarm-build-'))
  try {
    const idFile = join(scratch, 'id')
    const context = await readContext(folder)
    const contextDir = context.leftOut.length === 0 ? folder : join(scratch, 'context')
    if (contextDir !== folder) await copyContext(folder, context, contextDir)
    const platform = env['DOCKER_DEFAULT_PLATFORM'] || platformFor(await options.architectures(signal))
    const advice = adviceFor(builder, platform, folder)
    const cachingOptions = { ...options, env: { ...(await cacheVariables(folder)), ...env } }
    await runBuilder(
      builder,
      ['build', `--platform=${platform}`, '--iidfile', idFile, contextDir],
      cachingOptions,
      advice
    )
    const image = (await readFile(idFile, 'utf8')).trim()
    // Builders cache their output, so a rebuild often gives an image that is already stored.
    const origin = `${builder.name} ${image}`
    const storedImage = await imageStore.find(origin)
    if (storedImage !== undefined) return storedImage
    return await imageStore.withArchive(async (file) => {
      await runBuilder(builder, builder.save(image, file), options, advice)
      return await hashImage(await archiveLocator(file), { name: folder, origin, signal })
    })
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

/** Environment variables that make unchanged files build to the same image. */
async function cacheVariables(folder: string): Promise<NodeJS.ProcessEnv> {
  return {
    // The cache of buildah and podman can miss a change in a mounted file, and would give an outdated image.
    BUILDAH_LAYERS: String(!(await hasBindMount(folder))),
    // Docker's attestations contain the time of the build.
    BUILDX_NO_DEFAULT_ATTESTATIONS: '1'
  }
}

/**
 * Picks the most common architecture among the providers. Ties go to this machine's, and the default is amd64. Without
 * a platform, a builder would use its own machine's, which is arm64 on a Mac.
 */
function platformFor(architectures: readonly string[]): string {
  const count = (arch: string): number => architectures.filter((each) => each === arch).length
  const offered = [process.arch, 'x64', 'arm64'].filter((arch) => count(arch) > 0)
  const [arch = 'x64'] = offered.toSorted((a, b) => count(b) - count(a))
  return `linux/${imageArchitecture(arch)}`
}

/** Advice to show when a build fails. */
function adviceFor({ name }: Builder, platform: string, folder: string): string {
  const hint = `See the whole output with \`${name} build --platform=${platform} ${folder}\``
  if (platform === `linux/${imageArchitecture(process.arch)}`) return hint
  return `${hint}. This machine has another architecture, so RUN needs an emulator, such as that of \`apt install qemu-user-static\``
}

async function checkFolder(folder: string): Promise<void> {
  for (const name of DOCKERFILES) if (await canAccess(join(folder, name), constants.R_OK)) return
  throw buildError(
    `${folder} has no Dockerfile: add one, or specify an image like python:3.12 or a file from \`docker save\``
  )
}

/**
 * Picks the first working builder, since a docker client may have no engine. If none works, returns the first installed
 * one, so that its build reports the reason.
 */
async function findBuilder({ env, folder, signal, onLine }: BuildOptions): Promise<Builder> {
  // A confined node runs without root. Access to Docker's socket would give it root again, and the other builders need
  // namespaces.
  if (isConfined())
    throw buildError(
      `a confined node cannot build ${folder}: run \`docker build -t NAME .\` there and \`docker save -o FILE NAME\`, then use --image FILE`
    )
  const installed = new Set<Builder>()
  for (const builder of BUILDERS)
    for (const dir of (env['PATH'] ?? '').split(delimiter))
      if (dir !== '' && (await canAccess(join(dir, builder.name), constants.X_OK))) installed.add(builder)
  const [first] = installed
  const { execa } = await import('execa')
  for (const builder of installed.size > 1 ? installed : []) {
    const limits = { timeout: PROBE_TIMEOUT_MS, cancelSignal: signal, reject: false }
    const { failed } = await execa(builder.name, ['info'], { env, extendEnv: false, stdio: 'ignore', ...limits })
    signal.throwIfAborted()
    if (!failed) return builder
    onLine(`\`${builder.name} info\` failed; looking for another builder`)
  }
  if (first !== undefined) return first
  throw buildError(
    `no image builder is installed to build ${folder}: install docker, podman or buildah, for example with \`apt install podman\`, or build the image elsewhere and pass the file from \`docker save\``
  )
}

async function runBuilder(
  { name }: Builder,
  args: readonly string[],
  options: BuildOptions,
  advice: string
): Promise<void> {
  const { folder, env, signal, onLine } = options
  const lastLines: string[] = []
  // Imported lazily, because few nodes build images.
  const { execa } = await import('execa')
  const child = execa(name, args, {
    env,
    extendEnv: false,
    stdin: 'ignore',
    all: true,
    buffer: false,
    reject: false,
    cancelSignal: signal
  })
  for await (const line of child.iterable({ from: 'all' })) {
    if (line.trim() === '') continue
    lastLines.push(line)
    if (lastLines.length > ERROR_TAIL_LINES) lastLines.shift()
    onLine(line)
  }
  const { failed, exitCode } = await child
  signal.throwIfAborted()
  if (failed)
    throw buildError(
      `${name} cannot build ${folder} (exit code ${exitCode ?? 'none'}): ${lastLines.join('\n')}\n${advice}`
    )
}

async function canAccess(path: string, mode: number): Promise<boolean> {
  return await access(path, mode)
    .then(() => true)
    .catch(() => false)
}

function buildError(message: string): ImageError {
  return new ImageError(ImageErrorCode.build, message)
}
