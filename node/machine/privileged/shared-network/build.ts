/**
 * Compiles and loads the C code in `native/`: the network library that is preloaded into jobs, and a Node.js addon that
 * checks who owns a socket. The npm package ships them prebuilt; a git checkout compiles them on first use.
 */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { mkdir, mkdtemp, open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { PrivilegedError } from '../error.ts'
import { lastLines, TOOL_FOLDERS } from '../host/command.ts'

const SOURCES = fileURLToPath(new URL('./native', import.meta.url))
const COMPILE_TIMEOUT_MS = 120_000

export const LIBRARY = 'libswarm-net.so'
const ADDON = 'owner.node'

const FLAGS = [
  '-std=gnu11',
  '-D_GNU_SOURCE',
  '-U_FORTIFY_SOURCE',
  '-O1',
  '-fno-strict-aliasing',
  '-fvisibility=hidden',
  '-shared',
  '-fPIC',
  '-s',
  '-Wl,-z,now,-Bsymbolic'
]
const INPUTS = {
  [LIBRARY]: ['addresses.c', 'children.c', 'lease.c', 'links.c', 'names.c', 'owner.c', 'sockets.c'],
  [ADDON]: ['addon.c', 'owner.c']
}

/** The functions of `native/owner.h`. A negative result is an error number. */
export interface Addon {
  findListener(jobUid: number, nodeUid: number, ip: number, port: number): number
  registerConnection(jobUid: number, nodeUid: number, ledger: number, fd: number, ip: number, port: number): number
  isOwnConnection(jobUid: number, nodeUid: number, ledger: number, fd: number): number
  resetOnClose(fd: number, isOn: 0 | 1): number
  takeError(fd: number): number
}

/** Finds a C compiler for a Node architecture. Without root it also searches PATH, where HPC clusters provide one. */
export function findCompiler(arch: string = process.arch): string | undefined {
  const cross = `${arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu-gcc`
  const names = arch === process.arch && process.platform === 'linux' ? ['cc', 'gcc', 'clang'] : [cross]
  const userFolders = process.geteuid?.() === 0 ? [] : (process.env.PATH ?? '').split(':')
  const folders = [...TOOL_FOLDERS, ...userFolders.filter((folder) => folder.startsWith('/'))]
  return folders.flatMap((folder) => names.map((name) => join(folder, name))).find((path) => existsSync(path))
}

/** Writes the library and the addon to a folder. Several processes may do so at once. */
export async function compile(compiler: string, folder: string, extraFlags: string[] = []): Promise<void> {
  await mkdir(folder, { recursive: true })
  const scratch = await mkdtemp(join(folder, 'build-'))
  const env = { PATH: TOOL_FOLDERS.join(':'), ...(process.geteuid?.() === 0 ? {} : process.env), TMPDIR: scratch }
  const build = async (name: string, inputs: string[]): Promise<string> => {
    const args = [...FLAGS, ...extraFlags, '-o', join(scratch, name), ...inputs]
    await promisify(execFile)(compiler, args, { cwd: SOURCES, env, timeout: COMPILE_TIMEOUT_MS })
    return join(scratch, name)
  }
  try {
    const libdl = await build('libdl.so', ['libdl.c', '-Wl,-soname,libdl.so.2'])
    for (const [name, sources] of Object.entries(INPUTS)) {
      const built = await build(name, [...sources, libdl])
      await using file = await open(built)
      await file.sync()
      await rename(built, join(folder, name))
    }
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

const isBuilt = (folder: string): boolean => Object.keys(INPUTS).every((name) => existsSync(join(folder, name)))

async function builtFolder(stateDir: string): Promise<string> {
  const packaged = join(SOURCES, '..', 'prebuilds', process.arch)
  if (isBuilt(packaged)) return packaged
  const hash = createHash('sha256').update(JSON.stringify([process.arch, FLAGS, INPUTS]))
  for (const name of readdirSync(SOURCES).sort()) hash.update(readFileSync(join(SOURCES, name)))
  const cached = join(stateDir, 'native', hash.digest('hex').slice(0, 16))
  if (isBuilt(cached)) return cached
  const compiler = findCompiler()
  const fix = "apt-get install gcc libc6-dev, or install Swarm's npm package, which has the library"
  if (compiler === undefined)
    throw new PrivilegedError('missing-tool', `no C compiler can build the network library for jobs: ${fix}`)
  await compile(compiler, cached).catch((cause: Error) => {
    const reason = /error: (.*)/.exec(cause.message)?.[1] ?? lastLines(cause.message)
    throw new PrivilegedError('tool-failed', `cannot build the network library for jobs (${reason}): ${fix}`, cause)
  })
  return cached
}

let addon: Addon | undefined

/** The path of the library, and the loaded addon. */
export async function loadNative(stateDir: string): Promise<{ library: string; addon: Addon }> {
  const folder = await builtFolder(stateDir)
  if (addon === undefined) {
    const loaded = { exports: {} }
    process.dlopen(loaded, join(folder, ADDON))
    addon = loaded.exports as Addon
  }
  return { library: join(folder, LIBRARY), addon }
}
