/** Lets a user's modules import Swarm's own files, wherever the module and Swarm are installed. */
import { existsSync, globSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { basename, dirname } from 'node:path'
import { fileURLToPath } from 'node:url'

const TESTNET_DIR = new URL('../../', import.meta.url)
const SOURCE_ROOT = new URL('../', TESTNET_DIR)
const IS_BUILT = import.meta.url.endsWith('.js')

/**
 * Maps one of Swarm's source files to the file that Node can run. In a built package, that is the `.js` file next to
 * the `.ts` file.
 */
export function toRunnableUrl(url: URL): URL {
  const built = new URL(url.href.replace(/\.ts$/, '.js'))
  return IS_BUILT && url.href.startsWith(SOURCE_ROOT.href) && existsSync(built) ? built : url
}

/**
 * Resolves a specifier such as `../math/random.ts` or `../../../protocol/rng.ts`, as used by the examples in
 * `testnet/scenarios/modules`, to a file in this Swarm installation. A file that has moved is found by its base name.
 * If several files have that name, the one under the original directory is used. Paths that start with `./` refer to
 * the user's files.
 */
function resolveSwarmFile(specifier: string): URL | undefined {
  const path = specifier.replace(/^(?:\.\.\/)+/, '')
  if (path === specifier) return undefined
  const exactMatch = [TESTNET_DIR, SOURCE_ROOT]
    .map((folder) => toRunnableUrl(new URL(path, folder)))
    .find((url) => existsSync(url))
  if (exactMatch !== undefined) return exactMatch
  const name = IS_BUILT ? basename(path).replace(/\.ts$/, '.js') : basename(path)
  const sameNameFiles = globSync(`{testnet/sim,protocol}/**/${name}`, { cwd: fileURLToPath(SOURCE_ROOT) })
  const candidates =
    sameNameFiles.length > 1 ? sameNameFiles.filter((file) => file.includes(`${dirname(path)}/`)) : sameNameFiles
  return candidates.length === 1 ? new URL(candidates[0] as string, SOURCE_ROOT) : undefined
}

let isRegistered = false

/**
 * Registers a resolve hook that falls back to Swarm's own files when a module's relative import cannot be resolved, for
 * example after the module was copied out of a clone. Other imports are unaffected.
 */
export function registerSwarmImportFallback(): void {
  if (isRegistered) return
  isRegistered = true
  registerHooks({
    resolve(specifier, context, next) {
      try {
        return next(specifier, context)
      } catch (error) {
        const fallback = resolveSwarmFile(specifier)
        if (fallback === undefined) throw error
        return next(fallback.href, context)
      }
    }
  })
}
