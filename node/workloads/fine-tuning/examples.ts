/** Validates files from the Files API as training data. */
import { RefusedError } from '../base/api-errors.ts'
import type { ClientFiles } from '../client-files/client-files.ts'
import type { Check } from '../client-files/upload.ts'
import type { TuningPlan } from '../serving/setup.ts'
import { ExamplesError } from './data/errors.ts'
import { checkContainer, checkExamples } from './data/prepare.ts'
import type { ExamplesFile } from './data/rows.ts'

/** Checks only that the file has rows, because the program that will read them is not known yet. */
export const checkUpload: Check = async (path, { filename, purpose }) => {
  if (purpose !== 'fine-tune') return
  await checkContainer({ path, name: filename }).catch((error: unknown) => {
    throw new RefusedError(400, 'invalid_file', describeExamplesError(error), 'file')
  })
}

interface JobRules {
  /** The service's `fineTuning` section. Its `program` is set if the service has a custom training script. */
  plan: TuningPlan
  chat: boolean
  /** Finds the model's chat template, which can take a request to its hub. */
  template: () => Promise<string | undefined>
}

/**
 * Validates a file for a fine-tuning job, and resolves with warnings.
 * @param param the request field that refers to the file
 * @throws RefusedError
 */
export async function checkForJob(
  files: ClientFiles,
  id: string,
  param: string,
  { plan, chat, template }: JobRules
): Promise<string[]> {
  const file = await uploadedFile(files, id, param)
  try {
    const findings = await checkExamples(file, chat ? { chat, template: await template() } : {})
    if (plan.program !== undefined) return []
    const { warnings } = findings
    if (findings.plainPrompts > 0)
      warnings.push(...findings.plainPromptWarnings(await template(), 'create the job with "chat": true'))
    return warnings.map((warning) => `${file.name}: ${warning}`)
  } catch (error) {
    const problem = describeExamplesError(error)
    if (plan.program === undefined) throw new RefusedError(400, 'invalid_file', problem, param)
    return [`The service's program gets the file unchanged. Swarm's own program would refuse it: ${problem}`]
  }
}

/** @throws RefusedError */
export async function uploadedFile(files: ClientFiles, id: string, param: string): Promise<ExamplesFile> {
  const { filename } = await files.get(id, param)
  return { path: files.path(id), name: filename }
}

/** The message of an `ExamplesError`, with its hint. Other errors are rethrown. */
function describeExamplesError(error: unknown): string {
  if (!(error instanceof ExamplesError)) throw error
  return error.hint === '' ? error.message : `${error.message}; ${error.hint}`
}
