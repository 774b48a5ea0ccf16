/**
 * The driver's libraries in a sandbox. A job has no say in where they lie on the host, so all that the node itself could
 * load is found in the sandbox too, at the same path and through the linker's own cache.
 */
import { closeSync, openSync, readSync, realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { findTool, run, runAny } from '../host/command.ts'
import { bindArguments } from '../system-files.ts'
import { namesIn } from '../host/read.ts'

/** Libraries of the drivers for NVIDIA's GPUs on Linux and in WSL: CUDA, video, OpenGL, EGL, Vulkan and OptiX. */
const DRIVER_LIBRARY =
  /^lib(?:cuda|cudadebugger|nvidia-[a-z0-9-]+|\w+_nvidia|nvcuvid|nvoptix|dxcore|d3d12|d3d12core)\.so/

/** Names by which programs load a library, and which not every distribution gives it. */
const ALIASES = {
  'libcuda.so': 'libcuda.so.1',
  'libGLX_indirect.so.0': 'libGLX_nvidia.so.0',
  'libnvidia-opticalflow.so': 'libnvidia-opticalflow.so.1'
}

/** A part that every driver has. The CUDA toolkit has files of these names without a number, with which nothing runs. */
const DRIVER_PART = /^lib(?:cuda|nvidia-ml)\.so\.\d/

/** Where drivers lie on systems that do not tell the linker: WSL, Kubernetes nodes, and Nix beside another system. */
const KNOWN_FOLDERS = ['/usr/lib/wsl/lib', '/usr/local/nvidia/lib64', '/usr/local/nvidia/lib', '/run/opengl-driver/lib']

/** Where ROCm is installed. PyTorch brings its own copy. */
const ROCM = '/opt/rocm'

/**
 * Arguments of bwrap for the libraries.
 * @param cache a file to make for the job, if its linker needs another cache than the host's
 */
export async function libraryArguments(isAmd: boolean, cache: string): Promise<string[]> {
  if (isAmd) return bindArguments('--ro-bind', realPaths([ROCM]))
  const { libraries, folders } = await driverLibraries()
  const outside = libraries.filter((path) => !path.startsWith('/usr/') && !path.startsWith('/lib'))
  const packages = nixPackages(realPaths(outside))
  const args = bindArguments('--ro-bind', [...outside, ...packages])
  return folders.length === 0 ? args : [...args, ...(await cacheArguments(folders, cache))]
}

/**
 * The packages of Nix in which these files lie. A job sees no others, because those may have the settings of people on
 * this machine.
 */
export function nixPackages(paths: readonly string[]): string[] {
  return [...new Set(paths.flatMap((path) => /^\/nix\/store\/[^/]+/.exec(path)?.[0] ?? []))]
}

/**
 * Finds the driver's libraries on this host, in the order in which a job's linker prefers them, and those folders of which the
 * host's linker does not know. The 32-bit libraries that games need have the same names, and are left out.
 */
export async function driverLibraries(): Promise<{ libraries: string[]; folders: LibraryFolder[] }> {
  const known = findTool('ldconfig') === undefined ? [] : parseLibraries(await run(['ldconfig', '-p']))
  const folders = unknownFolders(known, process.env['LD_LIBRARY_PATH'])
  const own = elfTarget(process.execPath)
  const isNative = (path: string): boolean => elfTarget(path) === own
  const found = [...folders.flatMap(({ folder, names }) => names.map((name) => join(folder, name))), ...known]
  const native = found.filter(isNative)
  return { libraries: [...new Set([...native, ...sameVersion(native).filter(isNative)])], folders }
}

/** The library that each name stands for. @param libraries the preferred ones first */
export function librariesByName(libraries: readonly string[]): Map<string, string> {
  const byName = new Map(libraries.toReversed().map((path) => [basename(path), path]))
  for (const [alias, name] of Object.entries(ALIASES)) {
    const path = byName.get(name)
    if (path !== undefined) byName.set(alias, path)
  }
  return byName
}

/** The libraries beside CUDA's whose names end in the driver's version. The driver loads some that the linker does not list. */
function sameVersion(libraries: readonly string[]): string[] {
  const [cuda = ''] = realPaths(libraries.filter((path) => basename(path) === 'libcuda.so.1'))
  const ending = /\.so\.\d{3,}\.[\d.]+$/.exec(cuda)?.[0]
  if (ending === undefined) return []
  const folder = dirname(cuda)
  return namesIn(folder).flatMap((name) => (name.endsWith(ending) ? [join(folder, name)] : []))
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

/** Makes a cache like the host's that has these folders too. */
async function cacheArguments(folders: readonly LibraryFolder[], cache: string): Promise<string[]> {
  const { code } = await runAny(['ldconfig', '-X', '-C', cache, ...folders.map(({ folder }) => folder)])
  return code === 0 ? ['--ro-bind', cache, '/etc/ld.so.cache'] : []
}

/** A folder with libraries of the driver. */
export interface LibraryFolder {
  folder: string
  names: string[]
}

/** Folders with a driver of which the linker's cache does not know. @param searchPath `LD_LIBRARY_PATH` of this node */
export function unknownFolders(known: readonly string[], searchPath = ''): LibraryFolder[] {
  const own = searchPath.split(':').filter((folder) => folder.startsWith('/'))
  return [...new Set([...own, ...KNOWN_FOLDERS])].flatMap((folder) => {
    const names = namesIn(folder).filter((name) => DRIVER_LIBRARY.test(name) && !known.includes(join(folder, name)))
    return names.some((name) => DRIVER_PART.test(name)) ? [{ folder, names }] : []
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
