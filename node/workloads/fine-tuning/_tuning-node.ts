/** A node double whose services run in this process, and whose fine-tuning jobs are played by a function. */
import { mkdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { Duplex } from 'node:stream'
import type { LogEvent } from '../../core/events/events.ts'
import type { Attachment, JobResult, JobSubmission, JobView } from '../../jobs/job.ts'
import { FakeNode, type Program } from '../base/_fake-node.ts'
import { FrameReader, ReceivedFrameType, SentFrameType } from '../../files/transfer/shell-frames.ts'

/** Plays a program that trains: writes to `output`, and rejects if it fails. */
export type Trainer = (
  output: string,
  submission: JobSubmission,
  report: (step: number, metrics?: object) => void
) => Promise<void>

/** Writes what `finetune.py` writes after three steps. */
export const trainer: Trainer = async (output, { env }, report) => {
  report(1)
  await mkdir(join(output, 'adapter'), { recursive: true })
  await mkdir(join(output, 'checkpoints', '2'), { recursive: true })
  await writeFile(join(output, 'adapter', 'adapter_config.json'), JSON.stringify(env))
  await writeFile(join(output, 'adapter', 'adapter_model.safetensors'), 'weights')
  await writeFile(join(output, 'adapter', 'adapter_model.bin'), 'a program in disguise')
  await writeFile(join(output, 'checkpoints', '2', 'adapter_model.safetensors'), 'weights of step 2')
  const metrics = [1, 2, 3].map((step) => ({ step, train_loss: 1 / step }))
  await writeFile(join(output, 'result.json'), JSON.stringify({ n_epochs: 3, trained_tokens: 99, metrics }))
}

export class TuningNode extends FakeNode {
  /** Names of the folders that were copied into each job. */
  readonly copied: Array<{ job: string; folder: string }> = []
  train: Trainer
  readonly #events: LogEvent[] = []
  readonly #listeners = new Set<() => void>()

  constructor(program: Program, train: Trainer = trainer) {
    super(program)
    this.train = train
  }

  override async submit(submission: JobSubmission) {
    const submitted = await super.submit(submission)
    if (!submission.name.startsWith('tune-')) return submitted
    const { job } = submitted
    const report = (step: number, metrics = {}): void => {
      const event = { event: 'job:progress', job, step, metrics: { train_loss: 1 / step, total_steps: 3, ...metrics } }
      this.#events.push(event as unknown as LogEvent)
      for (const listener of this.#listeners) listener()
    }
    void this.train(join(submission.output, 'provider-1'), submission, report).then(
      () => this.end(job, 'succeeded'),
      (error: Error) => this.end(job, 'failed', error.message)
    )
    return submitted
  }

  async *events({ job, signal }: { job?: string; signal?: AbortSignal } = {}): AsyncGenerator<LogEvent> {
    let wake = Promise.withResolvers<void>()
    const listener = (): void => wake.resolve()
    this.#listeners.add(listener)
    signal?.addEventListener('abort', listener, { once: true })
    for (let at = 0; signal?.aborted !== true; ) {
      const event = this.#events[at]
      if (event === undefined) {
        await wake.promise
        wake = Promise.withResolvers()
        continue
      }
      at += 1
      if (event.job === job) yield event
    }
    this.#listeners.delete(listener)
  }

  override async result(job: string): Promise<JobResult> {
    const { output } = this.views.get(job) as JobView
    return { providers: [{ missing: false, folder: join(output, 'provider-1') }] } as unknown as JobResult
  }

  /** Takes a folder as the program for copies does in a job. */
  async attach(job: string): Promise<Attachment> {
    const reader = new FrameReader((letter, content) => {
      if (letter === SentFrameType.start) {
        const { argv } = JSON.parse(content.toString()) as { argv: string[] }
        this.copied.push({ job, folder: basename(argv.at(-1) ?? '') })
      }
      if (letter !== SentFrameType.inputEnd) return
      connection.push(Buffer.concat([Buffer.from(ReceivedFrameType.exit), Buffer.from([0, 0, 0, 1]), Buffer.from('0')]))
    })
    const connection = new Duplex({
      read: () => {},
      write: (bytes: Buffer, _, done) => {
        reader.push(bytes)
        done()
      }
    })
    return { connection, provider: 'provider' }
  }
}
