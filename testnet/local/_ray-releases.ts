/** The oldest and newest supported Ray, from the package index of this machine. */
import { readdirSync } from 'node:fs'
import { downloadWheels } from '../../node/lease/environment/_downloads.ts'
import { RAY_VERSION } from '../../node/lease/environment/versions.ts'

export const OLDEST = '2.52.0'
export const EXTRAS = 'data,train,tune'

export async function downloadRayReleases(): Promise<{ wheels: string; newest: string }> {
  const ranges = [`==${OLDEST}`, `==${RAY_VERSION}`, `>${RAY_VERSION}`]
  const wheels = await downloadWheels(...ranges.map((range) => `ray[default,${EXTRAS}]${range}`))
  const versions = readdirSync(wheels).flatMap((name) => /^ray-([\d.]+)-/.exec(name)?.[1] ?? [])
  return { wheels, newest: versions.find((version) => version !== OLDEST && version !== RAY_VERSION) ?? '' }
}
