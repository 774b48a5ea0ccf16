/** Installs the npm packages, one of which is Node 24. Plain JavaScript for Node 20. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { quietly, say, SetupError, step } from '../../node/app/setup/progress.mjs'
import { returnToOwner } from '../../node/core/sudo.mjs'

/** The oldest Node that runs TypeScript without a flag or a warning. */
const NODE_MAJOR = 24

/** @param {string} file */
function readJson(file) {
  return JSON.parse(readFileSync(file, 'utf8'))
}

/**
 * Whether node_modules has everything that the lockfile lists. At the end of an installation npm writes what it has
 * installed to node_modules/.package-lock.json, so the two files are compared.
 * @param {string} root
 */
export function packagesInstalled(root) {
  const note = join(root, 'node_modules', '.package-lock.json')
  if (!existsSync(note)) return false
  const wanted = readJson(join(root, 'package-lock.json')).packages
  const installed = readJson(note).packages
  return Object.entries(wanted).every(([path, entry]) => {
    if (path === '') return true
    const found = installed[path]
    if (found === undefined) return entry.optional === true
    return found.version === entry.version && (entry.integrity === undefined || found.integrity === entry.integrity)
  })
}

/**
 * Runs `npm ci`, unless the packages are up to date. Install scripts are off, since no package needs them.
 * @param {string} root
 */
export async function installPackages(root) {
  if (packagesInstalled(root)) return
  const args = ['ci', '--no-audit', '--no-fund', '--ignore-scripts']
  say(`  installing npm packages and Node.js 24: about 700 MB in ${join(root, 'node_modules')}, 300 MB in npm's cache`)
  // Ctrl+C also reaches npm. Outlive it, so that even half an installation goes to the clone's owner.
  const outlive = () => {}
  process.once('SIGINT', outlive)
  try {
    await step('npm ci: the packages of package-lock.json', () => quietly('npm', args, { cwd: root }))
  } finally {
    process.off('SIGINT', outlive)
    returnToOwner(root, ['node_modules'])
  }
}

/**
 * Finds the Node that runs everything else. It is the one that was installed as a package or, on platforms without such
 * a package, this one if it is new enough.
 * @param {string} root
 * @returns {string} absolute path
 */
export function findNode(root) {
  const pinned = join(root, 'node_modules', '.bin', 'node')
  if (existsSync(pinned)) return pinned
  if (Number(process.versions.node.split('.')[0]) >= NODE_MAJOR) return process.execPath
  throw new SetupError(
    `Node ${NODE_MAJOR} is needed, this is ${process.version}, and no package has a Node for ${process.platform}-${process.arch}: install Node ${NODE_MAJOR} from https://nodejs.org and run the same command again`
  )
}
