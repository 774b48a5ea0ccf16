/** The Python client for tests and benchmarks: its source in this checkout, and the dependencies that it declares. */
import { readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { parse } from 'smol-toml'
import { downloadPackages } from '../lease/environment/_downloads.ts'

const ROOT = join(import.meta.dirname, '..', '..')

/** Tests that start together share one installation. */
let installation: Promise<string> | undefined

/** The PYTHONPATH of a program that uses the client. The first call on a machine installs the dependencies. */
export async function clientPath(): Promise<string> {
  const { project } = parse(readFileSync(join(ROOT, 'pyproject.toml'), 'utf8'))
  const { dependencies } = project as { dependencies: string[] }
  return [import.meta.dirname, await (installation ??= downloadPackages(dependencies))].join(delimiter)
}
