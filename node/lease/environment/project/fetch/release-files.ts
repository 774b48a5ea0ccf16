/** Reads the platform and version from the file name of a wheel or source distribution. */
import { satisfies } from '../../packages/version-ranges.ts'

const LINUX_WHEEL = /-(any|[^-]*(?<!musl)linux[^-]*_(x86_64|aarch64))\.whl$/
/** Matches wheels for a Python that providers do not run: older versions, free-threaded builds and PyPy. */
const OTHER_PYTHON = /-cp(2\d|3\d|310)-cp|-cp\d+t-|-pp\d/

export function isLinuxWheel(filename: string): boolean {
  return LINUX_WHEEL.test(filename)
}

export function isWheelForProviders(filename: string): boolean {
  return isLinuxWheel(filename) && !OTHER_PYTHON.test(filename)
}

/** A local version such as `1.0+cpu` does not match `1.0` here. */
export function isOfVersion(filename: string, version: string): boolean {
  const parts = filename.replace(/\.(zip|tgz|tar(\.\w+)?)$/, '').split('-')
  const fileVersion = parts.at(filename.endsWith('.whl') ? 1 : -1) ?? ''
  return (
    /^\d/.test(fileVersion) &&
    fileVersion.includes('+') === version.includes('+') &&
    satisfies(fileVersion, `==${version}`)
  )
}
