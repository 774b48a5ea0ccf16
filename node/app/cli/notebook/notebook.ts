/** `swarm notebook`: JupyterLab on a leased machine, in a browser here. It is an ordinary job of one program. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { isCondaFile, readExtras, requirementsFiles } from '../../submit/job/extras.ts'
import { refuseBesideImage } from '../../submit/job/image.ts'
import { flagLabel } from '../../submit/job/needs.ts'
import { submitAndFollow } from '../run/run.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { time } from '../../submit/job/values.ts'
import { showPage } from './page.ts'
import { watchNotebook } from './watch.ts'
import { JUPYTERLAB, MEMORY, variablesFor } from '../../submit/notebook.ts'

export interface NotebookFlags extends RunFlags {
  idle?: string
  browser: boolean
}

/** Starts a notebook and stays with it, or returns to one. */
export async function openNotebook(invocation: Invocation<NotebookFlags>): Promise<number> {
  const { flags, args, output } = invocation
  if (args.length > 1)
    throw new UsageError(`only one notebook can be opened at a time, not '${args.join(' ')}'`, 'swarm notebook JOB')
  if (args.length === 1) {
    if (flags.only !== undefined || flags.forget !== undefined)
      throw new UsageError('a running notebook cannot change --only or --forget', 'stop it and start a new one')
    const { client, job } = await connectToJob(invocation)
    await showPage(client, output, job, flags.browser)
    return ExitCode.ok
  }
  const idleMs = time('--idle', flags.idle ?? '30m', ['10s', '7d'])
  // Reports a mistake under the name that the user gave.
  const { requirements, packages } = readExtras(flags)
  if (isCondaFile(requirements))
    throw new UsageError('notebooks cannot use a conda environment', 'pass a pip requirements file, or use --image')
  refuseBesideImage(flags, flagLabel)
  const folder = mkdtempSync(join(tmpdir(), 'swarm-notebook-'))
  try {
    const file = join(folder, 'requirements.txt')
    const includes = requirementsFiles({ requirements, packages }).map((path) => `-r ${path}\n`)
    writeFileSync(file, `${JUPYTERLAB}\n${includes.join('')}`)
    const { idle: _, browser, detach, ...run } = flags
    const jupyter = packages?.local === 'all' ? { with: [flags.with ?? [], JUPYTERLAB].flat() } : { requirements: file }
    return await submitAndFollow(
      {
        ...invocation,
        // With one provider, a loss is one of the whole job, which then starts again elsewhere.
        flags: {
          name: 'notebook',
          memory: MEMORY,
          ...run,
          minNodes: '1',
          // An image brings its own JupyterLab.
          ...(flags.image === undefined ? jupyter : {})
        },
        args: [flags.image === undefined ? 'python' : 'python3', '-m', 'swarm._notebook']
      },
      {
        isOpen: requirements === undefined && (packages === undefined || packages.sets !== undefined),
        variables: variablesFor(idleMs),
        hasOwnVariables: true,
        follow: async (options) => await watchNotebook(options, { browser, leaves: detach === true || output.json })
      }
    )
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
