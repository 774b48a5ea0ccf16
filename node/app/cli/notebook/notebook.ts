/** `swarm notebook`: runs JupyterLab on a leased machine as an ordinary job, and opens it in the local browser. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isLocal } from '../../../jobs/fields/kinds.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { isCondaFile, readExtras, requirementsFiles } from '../../submit/job/extras.ts'
import { rejectImageConflicts } from '../../submit/job/image.ts'
import { flagLabel } from '../../submit/job/needs.ts'
import { submitAndFollow } from '../run/run.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { time } from '../../submit/job/values.ts'
import { showNotebookUrl } from './page.ts'
import { watchNotebook } from './watch.ts'
import { JUPYTERLAB, NOTEBOOK_MEMORY, notebookVariables } from '../../submit/notebook.ts'

export interface NotebookFlags extends RunFlags {
  idle?: string
  browser: boolean
}

/** Starts a notebook and follows it, or reopens a running one. */
export async function openNotebook(invocation: Invocation<NotebookFlags>): Promise<number> {
  const { flags, args, output } = invocation
  if (args.length > 1)
    throw new UsageError(`only one notebook can be opened at a time, not '${args.join(' ')}'`, 'swarm notebook JOB')
  if (args.length === 1) {
    if (flags.only !== undefined || flags.forget !== undefined)
      throw new UsageError('a running notebook cannot change --only or --forget', 'stop it and start a new one')
    const { client, job } = await connectToJob(invocation)
    await showNotebookUrl(client, output, job, flags.browser)
    return ExitCode.ok
  }
  const idleMs = time('--idle', flags.idle ?? '30m', ['10s', '7d'])
  // Validate the user's requirements files before they are included in a generated one, so that errors show the names
  // that the user gave.
  const { requirements, packages } = readExtras(flags)
  if (isCondaFile(requirements))
    throw new UsageError('notebooks cannot use a conda environment', 'pass a pip requirements file, or use --image')
  rejectImageConflicts(flags, flagLabel)
  const folder = mkdtempSync(join(tmpdir(), 'swarm-notebook-'))
  try {
    const file = join(folder, 'requirements.txt')
    const includes = requirementsFiles({ requirements, packages }).map((path) => `-r ${path}\n`)
    writeFileSync(file, `${JUPYTERLAB}\n${includes.join('')}`)
    const { idle: _, browser, detach, ...runFlags } = flags
    const completeFields = (fields: RunFlags): RunFlags => {
      // An image must provide its own JupyterLab.
      if (fields.image !== undefined) return fields
      if (isLocal(fields.requirements ?? [])) return { ...fields, with: [fields.with ?? [], JUPYTERLAB].flat() }
      return { ...fields, requirements: file }
    }
    return await submitAndFollow(
      {
        ...invocation,
        // With `minNodes` of 1, losing the only provider restarts the job elsewhere.
        flags: { name: 'notebook', memory: NOTEBOOK_MEMORY, ...runFlags, minNodes: '1' },
        args: [flags.image === undefined ? 'python' : 'python3', '-m', 'swarm._notebook']
      },
      {
        isOpen: requirements === undefined && (packages === undefined || packages.sets !== undefined),
        variables: notebookVariables(idleMs),
        completeFields,
        hasOwnVariables: true,
        follow: async (options) => await watchNotebook(options, { browser, leaves: detach === true || output.json })
      }
    )
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
