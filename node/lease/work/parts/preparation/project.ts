/** Installs the job's working directory into its venv, as `pip install -e . --no-deps` does. */
import { NOTE } from '../../../../files/transfer/log-notes.ts'
import { PROJECT_NOTE, PROJECT_VARIABLE } from '../../../environment/layer-names.ts'
import { lastLines } from '../../../runtime/tail.ts'
import { indexVariables } from '../../../sandbox/index-variables.ts'
import { Inside, RUNTIME_PYTHON } from '../../../sandbox/spec.ts'
import type { LeasePreparation, PreparationStep } from './preparation.ts'

const INSTALL = [
  RUNTIME_PYTHON,
  '-I',
  '-S',
  `${Inside.swarm}/_swarm_project.py`,
  `${Inside.runtime}/bin/uv`,
  `${Inside.environment}/bin/python`
]

/** Leaves the attempt time to go on without the project. */
const TIMEOUT_MS = 10 * 60_000

/** How build backends learn a version for which they would ask git. */
const VERSION_VARIABLES = [
  'SETUPTOOLS_SCM_PRETEND_VERSION',
  'PDM_BUILD_SCM_VERSION',
  'POETRY_DYNAMIC_VERSIONING_BYPASS',
  'UV_DYNAMIC_VERSIONING_BYPASS',
  'PBR_VERSION'
]

/** Most programs run without their project being installed, so a failure is a notice and the job goes on. */
export function projectStep(preparation: Pick<LeasePreparation, 'tryRun' | 'note'>): PreparationStep {
  return {
    isWanted: (env) => PROJECT_VARIABLE in env,
    async run(own) {
      const version = own[PROJECT_VARIABLE]
      const versions = version ? Object.fromEntries(VERSION_VARIABLES.map((name) => [name, version])) : {}
      const env = { ...versions, ...indexVariables(), ...own }
      const result = await preparation.tryRun({
        doing: 'installing the project',
        argv: INSTALL,
        env,
        timeoutMs: TIMEOUT_MS
      })
      if (result.code === 0) return
      preparation.note(`${PROJECT_NOTE}its build failed (${result.summary})`)
      for (const line of await lastLines(result.logFile)) preparation.note(`${NOTE}  ${line}`)
    }
  }
}
