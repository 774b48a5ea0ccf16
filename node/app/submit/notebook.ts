/** A notebook is an ordinary job whose program is JupyterLab. */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { NOTEBOOK_TOKEN } from '../../jobs/running/requester/notebook.ts'
import type { Described } from './describe.ts'
import type { Submission } from './job/submission.ts'
import { type FieldChange, uploadedJob } from './requests.ts'

/** JupyterLab keeps settings and extensions compatible within version 4. Current Python needs at least 4.4. */
export const JUPYTERLAB = 'jupyterlab>=4.4,<5'
/** Enough for JupyterLab, a kernel and Ray, excluding the notebook's data. */
export const NOTEBOOK_MEMORY = '2GB'
/** Matches the default of `--idle`. */
const DEFAULT_IDLE_TIMEOUT_MS = 30 * 60_000
const PROGRAM = ['python', '-m', 'swarm._notebook']

export function notebookVariables(idleMs: number): Record<string, string> {
  return {
    [NOTEBOOK_TOKEN]: randomBytes(32).toString('hex'),
    SWARM_NOTEBOOK_IDLE_S: String(Math.round(idleMs / 1000))
  }
}

/** Builds the submission for a notebook started from the dashboard. `dir` is an empty temporary directory. */
export async function buildNotebookJob(
  dir: string,
  change: FieldChange,
  env: NodeJS.ProcessEnv
): Promise<Described<Submission>> {
  const requirements = join(dir, 'requirements.txt')
  writeFileSync(requirements, `${JUPYTERLAB}\n`)
  const fields = { name: 'notebook', memory: NOTEBOOK_MEMORY, minNodes: '1', requirements, ...change }
  return await uploadedJob(dir, fields, {
    command: PROGRAM,
    env,
    variables: notebookVariables(DEFAULT_IDLE_TIMEOUT_MS)
  })
}
