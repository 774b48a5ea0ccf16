/** Finds and translates the paths in the value of a `--shell-env` variable. */
import { existsSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { SandboxPaths } from './spec.ts'

/** Where a path can begin in a variable's value: alone, in a list, in an option, or in a URL like `sqlite:////work`. */
const PATH_START = String.raw`(?<=^|[:,=\s"']|:///?)`
export const WORK_PATHS: RegExp = new RegExp(String.raw`${PATH_START}/work(?![\w.-])`, 'g')

/** A path that begins with `/`, `~/` or `..`. It may contain spaces, unless another path or an option follows. */
const PATH = new RegExp(String.raw`${PATH_START}(?:~?/(?!/)|(?:\./)?\.\.(?![^/:,]))(?:(?!\s(?:/|--?\w))[^:,"'])*`, 'g')

/** The paths in a value that are absolute or lead upwards from `dir`, as absolute paths. */
export function pathsIn(value: string, dir: string): string[] {
  return (value.match(PATH) ?? []).map((path) => resolve(dir, withHome(path)))
}

/** @param root the local directory that is uploaded */
export function withSandboxPaths(value: string, root: string): string {
  return value.replaceAll(PATH, (path) => {
    const inner = path.startsWith('.') ? undefined : pathBelow(root, withHome(path))
    // Programs often append a file name without a separator.
    return inner === undefined ? path : join(SandboxPaths.work, inner, path.endsWith('/') ? '/' : '')
  })
}

/** A path relative to `root`, or undefined if it lies outside. It need not exist, and may get there through a link. */
export function pathBelow(root: string, path: string): string | undefined {
  const realRoot = existsSync(root) ? realpathSync(root) : root
  const names = resolve(path).split('/')
  for (let count = 1; count <= names.length; count++) {
    const start = join('/', ...names.slice(0, count))
    if (!existsSync(start)) break
    const inner = relative(realRoot, realpathSync(start))
    if (!/^\.\.(\/|$)/.test(inner)) return join(inner, ...names.slice(count))
  }
  return undefined
}

function withHome(path: string): string {
  return path.replace(/^~/, () => homedir())
}
