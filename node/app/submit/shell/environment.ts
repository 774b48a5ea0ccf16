/** Offers the user's Python environment, if the program can run in it and the job would get something else. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { findEnvironment, isTooOld } from '../../../lease/environment/project/local/environment.ts'
import { LaunchScripts } from '../../../lease/environment/project/local/launch-scripts.ts'
import { minorVersion } from '../../../../protocol/fit/versions.ts'
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { CONDA_FILES, defaultEnvironment } from '../job/local.ts'
import { toProviderCommand } from '../job/typed-command.ts'
import { projectPython } from '../../../lease/environment/project/python-version.ts'
import type { Missing, ShellProject } from './missing.ts'

export async function missingEnvironment(project: ShellProject): Promise<Missing[]> {
  const { dir, fields } = project
  const { requirements, image, extra, group, ignoreLocal, gpus = 0 } = fields
  if ([requirements, image, extra, group, ignoreLocal].flat().some(Boolean)) return []
  const { env, hasRunner } = new LaunchScripts(dir, project.command.concat(fields.setup ?? []), project.env)
  const environment = findEnvironment(dir, env)
  if (hasRunner || environment === undefined || isTooOld(environment)) return []
  if (fields.python && minorVersion(String(fields.python)) !== environment.python) return []
  const { python = [], others = [] } = await projectPython(dir)
  const isDefault = (await defaultEnvironment(dir, env, [python, others].flat())) !== undefined
  const { findOffer } = await import('./environment-offer.ts')
  const command = toProviderCommand(project.command, dir)
  const offer = await findOffer({ ...project, command, env, environment, isDefault, isCpuOnly: isNoGpu(gpus) })
  if (offer === undefined) return []
  const overridden = offer.lock ?? CONDA_FILES.find((name) => existsSync(join(dir, name)))
  const details = `${count(offer.count, 'package')}${overridden === undefined ? '' : `, instead of ${plain(overridden)}`}`
  const label = `your environment (${details})`
  return [{ kind: 'environment', name: environment.prefix, label, fields: { requirements: ['local'] } }]
}
