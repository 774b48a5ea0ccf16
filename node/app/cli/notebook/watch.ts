/** Stays with a notebook: opens its page once it runs, and asks after Ctrl+C whether it shall end. */
import { Queue } from '../../../core/queues.ts'
import { answer } from '../../http/client.ts'
import type { JobView } from '../../../jobs/job.ts'
import { printHowToReturn } from '../../connection/background-work.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { askYesNo } from '../run/progress/confirm.ts'
import { watchJob, type WatchOptions } from '../run/progress/watch.ts'
import { showPage } from './page.ts'

export interface NotebookOptions {
  browser: boolean
  /** Whether the command ends as soon as the address is printed. */
  leaves: boolean
}

/** Resolves with the exit code of the command. */
export async function watchNotebook(options: WatchOptions, { browser, leaves }: NotebookOptions): Promise<number> {
  const { client, output, steps, job, left } = options
  const { err } = output
  const param = { job }
  const shown = new AbortController()
  let isShown = false
  const opening = new Queue()

  const open = async (view: JobView): Promise<void> => {
    if (isShown) return
    steps.now('JupyterLab is starting')
    try {
      await showPage(
        client,
        { ...output, out: { ...output.out, line: (text) => (steps.clear(), output.out.line(text)) } },
        job,
        browser
      )
    } catch (error) {
      const { phase, attempt } = await answer(client.jobs[':job'].$get({ param }))
      // The end of the job says more. If only its provider was lost, the next attempt gets the page.
      if (phase !== 'running' || attempt !== view.attempt || left.aborted) return
      steps.note(
        err.colors.red(`cannot connect to the notebook, so it is being stopped: ${plain((error as Error).message)}`)
      )
      await answer(client.jobs[':job'].stop.$post({ param }))
      return
    }
    isShown = true
    if (leaves) return shown.abort()
    steps.note(err.colors.dim(`the URL works once, in a browser on this machine; for a new one: swarm notebook ${job}`))
    steps.note(err.colors.dim(`your files will be downloaded to ${plain(view.output)}; Ctrl+C asks whether to stop`))
    steps.now('the notebook is running')
  }

  return await watchJob({
    ...options,
    left: AbortSignal.any([left, shown.signal]),
    showsLog: false,
    onEvent({ event, attempt }, view) {
      if (event !== 'job:started') return
      if (isShown)
        return steps.note(
          `the notebook resumed there with your files (attempt ${attempt}); its kernels were restarted, so reload the page`
        )
      opening.run(async () => await open(view)).catch(() => {})
    },
    async onLeft() {
      if (shown.signal.aborted) return ExitCode.ok
      const canAsk = Boolean(process.stdin.isTTY) && err.isTerminal
      if (canAsk && (await askYesNo(err, 'Stop the notebook?', false, new AbortController().signal))) {
        using interrupt = listenForInterrupt()
        const sinceAt = Date.now()
        await answer(client.jobs[':job'].stop.$post({ param }))
        return await watchJob({ ...options, left: interrupt.signal, sinceAt, showsLog: false })
      }
      printHowToReturn(err, 'the notebook keeps running until it is idle', job, {
        notebook: 'reopen it',
        'job stop': 'stop it and download your files'
      })
      return INTERRUPT_EXIT_CODE
    }
  })
}
