/**
 * The driver's libraries in a sandbox. A job has no say in where they lie on the host, so all that the node itself could
 * load is found in the sandbox too, at the same path and through the linker's own cache.
 */
import { realpathSync } from 'node:fs'
import { join } from 'node:path'
import { findTool, run, runAny } from '../host/command.ts'
import { bindArguments } from '../system-files.ts'
import { namesIn } from '../host/read.ts'

/** Libraries of the drivers for NVIDIA's cards on Linux and in WSL. */
const DRIVER_LIBRARY = /^lib(?:cuda|cudadebugger|nvidia-[a-z0-9-]+|nvcuvid|dxcore|d3d12|d3d12core)\.so/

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

/** Finds the driver's libraries on this host: all of them, and those folders of which the linker does not know. */
export async function driverLibraries(): Promise<{ libraries: string[]; folders: LibraryFolder[] }> {
  const known = findTool('ldconfig') === undefined ? [] : parseLibraries(await run(['ldconfig', '-p']))
  const folders = unknownFolders(known, process.env['LD_LIBRARY_PATH'])
  return {
    libraries: [...known, ...folders.flatMap(({ folder, names }) => names.map((name) => join(folder, name)))],
    folders
  }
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
