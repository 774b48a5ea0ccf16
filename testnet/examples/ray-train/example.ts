import type { Example } from '../runner/definition.ts'

/** The provider is killed after this epoch, when there are checkpoints and some epochs are left. */
const KILL_AFTER_EPOCH = 4
const EPOCHS = 16

interface Epoch {
  epoch: number
  loss: number
  workers: number
}

/** Ray Train on two providers, one of which is killed. */
export const example: Example = {
  about:
    'Ray Train on two providers with checkpoints in the job’s storage; one is killed, and training resumes on the other',
  network: { providers: 2, memoryMib: 3000 },
  steps: [
    {
      name: 'train',
      args: [
        ...['run', '--nodes', '2', '--min-nodes', '1', '--cpus', '1', '--memory', '2GB'],
        ...['--requirements', 'requirements.txt', '--env', 'EPOCHS', '--', 'python', 'train.py']
      ],
      env: { EPOCHS: String(EPOCHS) },
      faults: [
        {
          when: { event: 'job:progress', fits: ({ step }) => Number(step) >= KILL_AFTER_EPOCH },
          do: 'kill',
          node: 'other'
        }
      ],
      check: ({ json, events, find }, expect) => {
        const history = json('history.json') as Epoch[]
        const workers = history.map((one) => one.workers)
        expect('every epoch ran once', history.every(({ epoch }, at) => epoch === at) && history.length === EPOCHS)
        expect(
          'it started on two providers and ended on one',
          workers[0] === 2 && workers.at(-1) === 1,
          workers.join(' ')
        )
        const first = history[0]?.loss ?? 0
        const last = history.at(-1)?.loss ?? 1
        expect('the loss fell', last < first / 5, `from ${first} to ${last}`)
        expect('the last checkpoint was downloaded', find('state.pt').length === 1)
        const reported = events.findLast(({ event }) => event === 'job:progress')
        const { epoch, loss, samples_per_s: speed } = (reported?.['metrics'] ?? {}) as Record<string, number>
        expect(
          'the requester received the last epoch, its loss and samples per second',
          epoch === EPOCHS - 1 && Number(loss) > 0 && Number(speed) > 0,
          JSON.stringify(reported)
        )
      }
    }
  ]
}
