/**
 * Builds the `Dockerfile` of a folder with the docker, podman or buildah that the person has, and takes the result as an image
 * file.
 */
import { constants } from 'node:fs'
import { access, mkdtemp, readFile, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, isAbsolute, join } from 'node:path'
import { ImageError, ImageErrorCode } from '../errors.ts'
import { imageArchitecture } from '../image-manifest.ts'
import type { LocalImage, StoredImages } from '../stored-images.ts'
import { passwordWarnings } from '../../archive/passwords.ts'
import { copyContext, DOCKERFILES, hasBindMount, readContext, swarmignoreWarnings } from './build-context.ts'
import { archivePlaces, hashImage } from './image-file.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'

/** A program that builds, and how it writes what it has built. */
interface Builder {
  name: string
  save: (image: string, file: string) => string[]
}

const BUILDERS: readonly Builder[] = [
  { name: 'docker', save: (image, file) => ['save', '-o', file, image] },
  { name: 'podman', save: (image, file) => ['save', '--format', 'docker-archive', '-o', file, image] },
  { name: 'buildah', save: (image, file) => ['push', image, `docker-archive:${file}`] }
]
/** Lines of a failed build that an error has. */
const LAST_LINES = 5
const PROBE_MS = 20_000

export interface BuildOptions {
  folder: string
  env: NodeJS.ProcessEnv
  signal: AbortSignal
  /** The architecture of each provider that runs images, as Node names it. */
  architectures: (signal: AbortSignal) => Promise<string[]>
  /** Called with each line that the builder prints. */
  onLine: (line: string) => void
}

/** Whether a path is a folder that has to be built, and no image itself. */
export async function isBuilt(path: string): Promise<boolean> {
  const isFolder = (await stat(path).catch(() => undefined))?.isDirectory() === true
  return isFolder && !(await isThere(join(path, 'oci-layout'), constants.R_OK))
}

/** One sentence for each thing that a build of this path leaves out. */
export async function leftOutOfImage(path: string): Promise<string[]> {
  return (await hasContext(path)) ? (await readContext(path)).leftOut : []
}

/** Warns of the passwords and excluded files that a build can copy into this image. */
export async function imageWarnings(image: string): Promise<string[]> {
  if (!isAbsolute(image) || !(await hasContext(image))) return []
  const context = await readContext(image)
  const files = []
  for (const { path, type } of context.entries)
    if (type === 'file')
      files.push({ path, sizeBytes: (await stat(join(image, path)).catch(() => undefined))?.size ?? 0 })
  const keepHere = (name: string): string =>
    `add ${name} to .dockerignore to keep the file out of the image, or !${name} to .swarmignore`
  const warnings = [...(await passwordWarnings(image, files, { keepHere })), ...swarmignoreWarnings(image, context)]
  return warnings.map((warning) => `in the image's build context, ${warning}`)
}

async function hasContext(path: string): Promise<boolean> {
  const found = await Promise.all(DOCKERFILES.map(async (name) => await isThere(join(path, name), constants.R_OK)))
  return found.includes(true) && (await isBuilt(path))
}

/** @throws ImageError build */
export async function buildImage(stored: StoredImages, options: BuildOptions): Promise<LocalImage> {
  const { folder, env, signal } = options
  await checkFolder(folder)
  const builder = await findBuilder(options)
  const scratch = await mkdtemp(join(tmpdir(), 'swarm-build-'))
  try {
    const idFile = join(scratch, 'id')
    const context = await readContext(folder)
    const shown = context.leftOut.length === 0 ? folder : join(scratch, 'context')
    if (shown !== folder) await copyContext(folder, context, shown)
    const platform = env['DOCKER_DEFAULT_PLATFORM'] || platformFor(await options.architectures(signal))
    const advice = adviceFor(builder, platform, folder)
    const cached = { ...options, env: { ...(await cacheVariables(folder)), ...env } }
    await run(builder, ['build', `--platform=${platform}`, '--iidfile', idFile, shown], cached, advice)
    const image = (await readFile(idFile, 'utf8')).trim()
    // Builders keep what they have built, so a second run often gives the same image.
    const origin = `${builder.name} ${image}`
    const known = await stored.find(origin)
    if (known !== undefined) return known
    return await stored.withArchive(async (file) => {
      await run(builder, builder.save(image, file), options, advice)
      return await hashImage(await archivePlaces(file), { name: folder, origin, signal })
    })
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

/** With these, unchanged files give the same image. */
async function cacheVariables(folder: string): Promise<NodeJS.ProcessEnv> {
  return {
    // The cache of buildah and podman can miss a change in a mounted file, and would give an outdated image.
    BUILDAH_LAYERS: String(!(await hasBindMount(folder))),
    // Docker's attestations contain the time of the build.
    BUILDX_NO_DEFAULT_ATTESTATIONS: '1'
  }
}

/**
 * Without a platform, a builder takes that of its own machine: arm64 on a Mac. Most providers decide, then this machine. If
 * none is known yet, it is the usual one.
 */
function platformFor(architectures: readonly string[]): string {
  const count = (arch: string): number => architectures.filter((each) => each === arch).length
  const known = [process.arch, 'x64', 'arm64'].filter((arch) => count(arch) > 0)
  const [arch = 'x64'] = known.toSorted((a, b) => count(b) - count(a))
  return `linux/${imageArchitecture(arch)}`
}

/** What to do about a build that fails. */
function adviceFor({ name }: Builder, platform: string, folder: string): string {
  const output = `See the whole output with \`${name} build --platform=${platform} ${folder}\``
  if (platform === `linux/${imageArchitecture(process.arch)}`) return output
  return `${output}. This machine has another architecture, so RUN needs an emulator, such as that of \`apt install qemu-user-static\``
}

async function checkFolder(folder: string): Promise<void> {
  for (const name of DOCKERFILES) if (await isThere(join(folder, name), constants.R_OK)) return
  throw problem(
    `${folder} has no Dockerfile: add one, or specify an image like python:3.12 or a file from \`docker save\``
  )
}

/** The first that works: a docker client may have no engine. If none does, the build of the first reports why. */
async function findBuilder({ env, folder, signal, onLine }: BuildOptions): Promise<Builder> {
  // Docker's socket would give it root again, and the other builders need namespaces.
  if (isConfined())
    throw problem(
      `a confined node cannot build ${folder}: run \`docker build -t NAME .\` there and \`docker save -o FILE NAME\`, then use --image FILE`
    )
  const installed = new Set<Builder>()
  for (const builder of BUILDERS)
    for (const dir of (env['PATH'] ?? '').split(delimiter))
      if (dir !== '' && (await isThere(join(dir, builder.name), constants.X_OK))) installed.add(builder)
  const [first] = installed
  const { execa } = await import('execa')
  for (const builder of installed.size > 1 ? installed : []) {
    const limits = { timeout: PROBE_MS, cancelSignal: signal, reject: false }
    const { failed } = await execa(builder.name, ['info'], { env, extendEnv: false, stdio: 'ignore', ...limits })
    signal.throwIfAborted()
    if (!failed) return builder
    onLine(`\`${builder.name} info\` failed; looking for another builder`)
  }
  if (first !== undefined) return first
  throw problem(
    `no image builder is installed to build ${folder}: install docker, podman or buildah, for example with \`apt install podman\`, or build the image elsewhere and pass the file from \`docker save\``
  )
}

async function run({ name }: Builder, args: readonly string[], options: BuildOptions, advice: string): Promise<void> {
  const { folder, env, signal, onLine } = options
  const last: string[] = []
  // Few nodes ever build an image.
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
    last.push(line)
    if (last.length > LAST_LINES) last.shift()
    onLine(line)
  }
  const { failed, exitCode } = await child
  signal.throwIfAborted()
  if (failed)
    throw problem(`${name} cannot build ${folder} (exit code ${exitCode ?? 'none'}): ${last.join('\n')}\n${advice}`)
}

async function isThere(path: string, mode: number): Promise<boolean> {
  return await access(path, mode)
    .then(() => true)
    .catch(() => false)
}

function problem(message: string): ImageError {
  return new ImageError(ImageErrorCode.build, message)
}
