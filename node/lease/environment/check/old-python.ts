/**
 * Stops a job whose project needs the user's Python, if that is older than those of providers. Building its packages
 * for a newer one takes minutes, and mostly fails.
 */
import { ReasonCode } from '../../../../protocol/messages/messages.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { LOCKED_PYTHONS } from '../python-lock.ts'
import type { Terms } from '../packages/optional-requirements.ts'
import { type Resolution, splitLock } from '../packages/source-builder.ts'

/** How uv names a package that it may not build. */
const WITHOUT_WHEELS = /([a-z0-9][\w.-]*)\S* ha(?:s|ve) no (?:usable wheels|wheels with)/g
const MAX_NAMES = 5

/**
 * Passes the resolution on, unless it builds, replaces or fails for a package that was compiled for the user's Python.
 * @param jobPython a minor version
 * @throws LayerError
 */
export async function requireWheels(
  resolving: Promise<Resolution>,
  { version, compiled }: NonNullable<Terms['oldPython']>,
  jobPython: string
): Promise<Resolution> {
  const stopFor = (names: readonly string[]): void => {
    const lacking = compiled.filter((name) => names.includes(name)).slice(0, MAX_NAMES)
    if (lacking.length === 0) return
    throw new LayerError(
      LayerErrorCode.sourceOnly,
      `your Python is ${version}, providers run ${LOCKED_PYTHONS[0]} to ${LOCKED_PYTHONS.at(-1)}, and the project's ${lacking.join(', ')} cannot be had as wheels for ${jobPython}. In an environment.yml, list python=${version}, and the packages under pip:, and add --requirements environment.yml. --no-strict tries to build or replace them`,
      // The usual advice for failed packages does not help here.
      { reasonCode: ReasonCode.environment }
    )
  }
  const resolution = await resolving.catch((error: unknown) => {
    if (error instanceof LayerError) stopFor([...error.message.matchAll(WITHOUT_WHEELS)].map(([, name = '']) => name))
    throw error
  })
  stopFor([...resolution.changes, ...splitLock(resolution.lock).builds.map((line) => line.replace(/==.*/s, ''))])
  return resolution
}
