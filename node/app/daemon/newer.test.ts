import test from 'ava'
import { statusOf } from '../http/_samples.ts'
import { logNewerVersions } from './newer.ts'

test('the log names each version that is installed under a running node once', async (t) => {
  const running = { folder: '/home/ann/swarm', running: '0.1.0 (aaa)' }
  const found = [
    running,
    { ...running, newer: '0.2.0 (bbb)' },
    { ...running, newer: '0.2.0 (bbb)' },
    running,
    { ...running, newer: '0.3.0 (ccc)' }
  ]
  const ending = new AbortController()
  const lines: string[] = []
  const node = {
    async status() {
      const installed = found.shift()
      if (found.length === 0) setImmediate(() => ending.abort())
      return { ...statusOf(), ...(installed === undefined ? {} : { installed }) }
    }
  }
  // The timers of `logNewerVersions` do not keep a process alive, and nothing else runs here.
  const alive = setInterval(() => {}, 60_000)
  t.teardown(() => clearInterval(alive))
  await logNewerVersions(node, () => ({ write: (_level, text) => void lines.push(text) }), ending.signal, 1)
  t.deepEqual(
    lines.map((line) => /^another version: (\S+) .* is in \/home\/ann\/swarm/.exec(line)?.[1]),
    ['0.2.0', '0.3.0']
  )
})
