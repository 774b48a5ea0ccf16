/**
 * Exposes the GPU driver's libraries in a sandbox. Their location differs between hosts and a job cannot choose it. So
 * every driver library that the node itself could load is available in the sandbox too, at the same path and through
 * the linker cache.
 */
import { closeSync, openSync, readSync, realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { findTool, run, runUnchecked } from '../host/command.ts'
import { bindArguments } from '../system-files.ts'
import { namesIn } from '../host/read.ts'

/** Libraries of the drivers for NVIDIA's GPUs on Linux and in WSL: CUDA, video, OpenGL, EGL, Vulkan and OptiX. */
const DRIVER_LIBRARY =
  /^lib(?:cuda|cudadebugger|nvidia-[a-z0-9-]+|\w+_nvidia|nvcuvid|nvoptix|dxcore|d3d12|d3d12core)\.so/

/** Alternative library names that programs load, but that not every distribution provides. */
const ALIASES = {
  'libcuda.so': 'libcuda.so.1',
  'libGLX_indirect.so.0': 'libGLX_nvidia.so.0',
  'libnvidia-opticalflow.so': 'libnvidia-opticalflow.so.1'
}

/**
 * Libraries that every driver has. The CUDA toolkit ships unversioned stubs of the same names, which cannot run
 * anything.
 */
const CORE_DRIVER_LIBRARY = /^lib(?:cuda|nvidia-ml)\.so\.\d/

/**
 * Driver locations on systems that do not register them with the linker: WSL, Kubernetes nodes, and Nix on another
 * distribution.
 */
const KNOWN_FOLDERS = ['/usr/lib/wsl/lib', '/usr/local/nvidia/lib64', '/usr/local/nvidia/lib', '/run/opengl-driver/lib']

/** Where ROCm is installed. PyTorch brings its own copy. */
const ROCM = '/opt/rocm'

/**
 * bwrap arguments for the libraries.
 * @param cache the linker cache file to create, if the job needs a different one than the host's
 */
export async function libraryArguments(isAmd: boolean, cache: string): Promise<string[]> {
  if (isAmd) return bindArguments('--ro-bind', realPaths([ROCM]))
  const { libraries, folders } = await driverLibraries()
  const nonSystemLibraries = libraries.filter((path) => !path.startsWith('/usr/') && !path.startsWith('/lib'))
  const packages = nixPackages(realPaths(nonSystemLibraries))
  const args = bindArguments('--ro-bind', [...nonSystemLibraries, ...packages])
  return folders.length === 0 ? args : [...args, ...(await cacheArguments(folders, cache))]
}

/** The Nix packages that contain these files. A job sees no others, because they may contain local users' settings. */
export function nixPackages(paths: readonly string[]): string[] {
  return [...new Set(paths.flatMap((path) => /^\/nix\/store\/[^/]+/.exec(path)?.[0] ?? []))]
}

/**
 * Finds the driver's libraries on this host, in the order in which a job's linker prefers them, and the folders that
 * the host's linker cache lacks. The 32-bit libraries that games need have the same names, and are left out.
 */
export async function driverLibraries(): Promise<{ libraries: string[]; folders: LibraryFolder[] }> {
  const cachedLibraries = findTool('ldconfig') === undefined ? [] : parseLibraries(await run(['ldconfig', '-p']))
  const folders = uncachedDriverFolders(cachedLibraries, process.env['LD_LIBRARY_PATH'])
  const nativeTarget = elfTarget(process.execPath)
  const isNative = (path: string): boolean => elfTarget(path) === nativeTarget
  const found = [...folders.flatMap(({ folder, names }) => names.map((name) => join(folder, name))), ...cachedLibraries]
  const native = found.filter(isNative)
  return { libraries: [...new Set([...native, ...sameVersionLibraries(native).filter(isNative)])], folders }
}

/**
 * Maps each file name and alias to a library path.
 * @param libraries the preferred ones first
 */
export function librariesByName(libraries: readonly string[]): Map<string, string> {
  const byName = new Map(libraries.toReversed().map((path) => [basename(path), path]))
  for (const [alias, name] of Object.entries(ALIASES)) {
    const path = byName.get(name)
    if (path !== undefined) byName.set(alias, path)
  }
  return byName
}

/**
 * The libraries next to libcuda whose names end in the driver's version. The driver loads some that the linker does not
 * list.
 */
function sameVersionLibraries(libraries: readonly string[]): string[] {
  const [cuda = ''] = realPaths(libraries.filter((path) => basename(path) === 'libcuda.so.1'))
  const versionSuffix = /\.so\.\d{3,}\.[\d.]+$/.exec(cuda)?.[0]
  if (versionSuffix === undefined) return []
  const folder = dirname(cuda)
  return namesIn(folder).flatMap((name) => (name.endsWith(versionSuffix) ? [join(folder, name)] : []))
}

/** The class and the machine in the header of an ELF file. Undefined for a file that is missing or of another kind. */
function elfTarget(path: string): string | undefined {
  const header = Buffer.alloc(20)
  let file: number | undefined
  try {
    file = openSync(path, 'r')
    readSync(file, header)
  } catch {
    return undefined
  } finally {
    if (file !== undefined) closeSync(file)
  }
  return header.toString('latin1', 0, 4) === '\x7fELF' ? `${header[4]} ${header.readUInt16LE(18)}` : undefined
}

/** Builds a linker cache like the host's, plus these folders. */
async function cacheArguments(folders: readonly LibraryFolder[], cache: string): Promise<string[]> {
  const { code } = await runUnchecked(['ldconfig', '-X', '-C', cache, ...folders.map(({ folder }) => folder)])
  return code === 0 ? ['--ro-bind', cache, '/etc/ld.so.cache'] : []
}

/** A folder with libraries of the driver. */
export interface LibraryFolder {
  folder: string
  names: string[]
}

/**
 * Driver folders that are missing from the linker cache.
 * @param searchPath `LD_LIBRARY_PATH` of this node
 */
export function uncachedDriverFolders(cachedLibraries: readonly string[], searchPath = ''): LibraryFolder[] {
  const searchFolders = searchPath.split(':').filter((folder) => folder.startsWith('/'))
  return [...new Set([...searchFolders, ...KNOWN_FOLDERS])].flatMap((folder) => {
    const names = namesIn(folder).filter(
      (name) => DRIVER_LIBRARY.test(name) && !cachedLibraries.includes(join(folder, name))
    )
    return names.some((name) => CORE_DRIVER_LIBRARY.test(name)) ? [{ folder, names }] : []
  })
}

/** Picks the driver's libraries from the output of `ldconfig -p`. */
export function parseLibraries(text: string): string[] {
  const paths = [...text.matchAll(/^\s+(\S+) .*=> (\/\S+)$/gm)]
  return [...new Set(paths.flatMap(([, name = '', path = '']) => (DRIVER_LIBRARY.test(name) ? [path] : [])))]
}

function realPaths(paths: readonly string[]): string[] {
  return paths.flatMap((path) => {
    try {
      return [realpathSync(path)]
    } catch {
      return []
    }
  })
}
