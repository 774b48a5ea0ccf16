/** Makes `.venv/bin/python`, `source .venv/bin/activate` and `conda activate` use the job's venv. */
import { NOTE } from '../../../../files/transfer/log-notes.ts'
import { RUNTIME_PYTHON, SandboxPaths } from '../../../sandbox/spec.ts'
import { decodeFields } from '../../private-fields.ts'
import type { LeasePreparation, PreparationStep } from './preparation.ts'

export function aliasesStep(preparation: Pick<LeasePreparation, 'tryRun' | 'note'>, root: string): PreparationStep {
  return {
    isWanted: (env) => decodeFields(env).aliases !== undefined,
    hasBuiltInWork: () => true,
    async run(env) {
      const { path = '', conda = '' } = decodeFields(env).aliases ?? {}
      const argv = [root + RUNTIME_PYTHON, '-I', '-S', `${root}${SandboxPaths.swarm}/_swarm_aliases.py`, path, conda]
      const { code } = await preparation.tryRun({ argv })
      // The script may work without it.
      if (code !== 0) preparation.note(`${NOTE}the job has no ${path || conda}; its own environment is already active`)
    }
  }
}
