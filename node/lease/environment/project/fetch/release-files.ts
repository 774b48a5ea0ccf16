/** What the name of a wheel or source distribution tells. */
import { satisfies } from '../../packages/version-ranges.ts'

const FOR_LINUX = /-(any|[^-]*(?<!musl)linux[^-]*_(x86_64|aarch64))\.whl$/
/** Older than providers' Pythons, free-threaded, or PyPy. */
const OTHER_PYTHON = /-cp(2\d|3\d|310)-cp|-cp\d+t-|-pp\d/

export function isLinuxWheel(filename: string): boolean {
  return FOR_LINUX.test(filename)
}

export function isWheelForProviders(filename: string): boolean {
  return isLinuxWheel(filename) && !OTHER_PYTHON.test(filename)
}

/** A build such as `1.0+cpu` is not the version `1.0` here. */
export function isOfVersion(filename: string, version: string): boolean {
  const parts = filename.replace(/\.(zip|tgz|tar(\.\w+)?)$/, '').split('-')
  const own = parts.at(filename.endsWith('.whl') ? 1 : -1) ?? ''
  return /^\d/.test(own) && own.includes('+') === version.includes('+') && satisfies(own, `==${version}`)
}
