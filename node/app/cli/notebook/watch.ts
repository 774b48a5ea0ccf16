/** Follows a notebook job: opens JupyterLab once it is running, and on Ctrl+C asks whether to stop it. */
import { Queue } from '../../../core/queues.ts'
import { responseJson } from '../../http/client.ts'
import type { JobView } from '../../../jobs/job.ts'
import { printReattachHint } from '../../connection/background-work.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { askYesNo } from '../run/progress/confirm.ts'
import { watchJob, type WatchOptions } from '../run/progress/watch.ts'
import { showNotebookUrl } from './page.ts'
import { canAsk } from '../../terminal/question.ts'

export interface NotebookOptions {
  browser: boolean
  /** Whether the command exits as soon as the URL is printed. */
  leaves: boolean
}

/** Resolves with the exit code of the command. */
export async function watchNotebook(
  options: WatchOptions,
  { browser, leaves: exitsAfterUrl }: NotebookOptions
): Promise<number> {
  const { client, output, steps, job, left: interruptSignal } = options
  const { err } = output
  const param = { job }
  const detach = new AbortController()
  let hasShownUrl = false
  const openQueue = new Queue()

  const open = async (view: JobView): Promise<void> => {
    if (hasShownUrl) return
    steps.now('JupyterLab is starting')
    try {
      await showNotebookUrl(
        client,
        { ...output, out: { ...output.out, line: (text) => (steps.clear(), output.out.line(text)) } },
        job,
        browser
      )
    } catch (error) {
      const { phase, attempt } = await responseJson(client.jobs[':job'].$get({ param }))
      // If the job has ended, its outcome is the better error. If only its provider was lost, the next attempt opens
      // the notebook.
      if (phase !== 'running' || attempt !== view.attempt || interruptSignal.aborted) return
      steps.note(
        err.colors.red(`cannot connect to the notebook, so it is being stopped: ${plain((error as Error).message)}`)
      )
      await responseJson(client.jobs[':job'].stop.$post({ param }))
      return
    }
    hasShownUrl = true
    if (exitsAfterUrl) return detach.abort()
    steps.note(err.colors.dim(`the URL works once, in a browser on this machine; for a new one: swarm notebook ${job}`))
    steps.note(err.colors.dim(`your files will be downloaded to ${plain(view.output)}; Ctrl+C asks whether to stop`))
    steps.now('the notebook is running')
  }

  return await watchJob({
    ...options,
    left: AbortSignal.any([interruptSignal, detach.signal]),
    showsLog: false,
    onEvent({ event, attempt }, view) {
      if (event !== 'job:started') return
      if (hasShownUrl)
        return steps.note(
          `the notebook resumed there with your files (attempt ${attempt}); its kernels were restarted, so reload the page`
        )
      openQueue.run(async () => await open(view)).catch(() => {})
    },
    async onLeft() {
      if (detach.signal.aborted) return ExitCode.ok
      if (canAsk(options.output) && (await askYesNo(err, 'Stop the notebook?', false, new AbortController().signal))) {
        using interrupt = listenForInterrupt()
        const sinceAt = Date.now()
        await responseJson(client.jobs[':job'].stop.$post({ param }))
        return await watchJob({ ...options, left: interrupt.signal, sinceAt, showsLog: false })
      }
      printReattachHint(err, 'the notebook keeps running until it is idle', job, {
        notebook: 'reopen it',
        'job stop': 'stop it and download your files'
      })
      return INTERRUPT_EXIT_CODE
    }
  })
}
