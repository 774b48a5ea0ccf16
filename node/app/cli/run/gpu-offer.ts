/** A job has no GPU by default, and most programs then fall back to CPUs without a word. */
import { resolve } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { readJsonSync } from '../../../core/text/json.ts'
import { projectRoot } from '../../../files/archive/upload-root.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import { installsCuda } from '../../../lease/environment/project/fetch/cuda-builds.ts'
import { gpuAnswerFile, recordsFolder } from '../../apply/record.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { workingDirOf } from '../../submit/describe.ts'
import type { RunFlags, Submission } from '../../submit/job/submission.ts'
import type { Output } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'

const SILENCE_MS = 60_000
const QUESTION = 'This job installs a CUDA build, but names no GPUs. Give the jobs of this project one? [Y/n]'
const NOTE = '--gpus 1 gives this job a GPU: it installs a CUDA build, but runs on CPUs; --gpus 0 hides this note'

/** Asks once for each project, and resolves with whether the job gets one. */
export async function offerGpu(
  { flags, env }: Invocation<RunFlags>,
  job: Submission,
  terminal: Output
): Promise<boolean> {
  if ((flags.gpus ?? flags.totalGpus) !== undefined || !installsCuda(job.packages?.text ?? '')) return false
  const { dataDir } = await findNode(flags, env)
  const file = gpuAnswerFile(dataDir, projectRoot(await realPathOf(resolve(workingDirOf(job))), env))
  const remembered = readJsonSync<boolean>(file)
  if (remembered === true) terminal.err.line('adding --gpus 1, as you chose for this project; --gpus 0 runs on CPUs')
  if (remembered !== undefined) return remembered
  const mayAsk = canAsk(terminal) && flags.yes !== true && flags.dryRun !== true
  const answer = mayAsk
    ? await askConsent(terminal.err, QUESTION, YES_NO, true, AbortSignal.timeout(SILENCE_MS))
    : undefined
  if (answer === undefined) {
    terminal.err.line(NOTE)
    return false
  }
  await makeFolder(recordsFolder(dataDir), 0o700)
  await replaceFile(file, JSON.stringify(answer))
  return answer
}
