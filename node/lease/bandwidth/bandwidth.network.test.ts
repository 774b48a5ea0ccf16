import { get } from 'node:http'
import { PassThrough, Readable } from 'node:stream'
import { mock } from 'node:test'
import test, { type ExecutionContext } from 'ava'
import { openJobApi } from '../../files/job-api/_listener.ts'
import type { PairView } from '../../network/paths/view.ts'
import { LeaseBandwidth, type RecentBandwidths } from './bandwidth.ts'
import { measureDownload, PROBE_ROUTE } from './probe.ts'

/** Runs a lease until it has a result for the other member, whose job API is at `url`. */
async function measured(t: ExecutionContext, url: string, recentBandwidths: RecentBandwidths, address = '192.0.2.1') {
  const pair: PairView = {
    peer: 'b',
    state: 'up',
    used: 0,
    why: '',
    mtu: 0,
    candidates: [{ kind: 'public', address, port: 1 }]
  }
  const stop = new AbortController()
  let polls = 0
  const bandwidth = new LeaseBandwidth({
    self: 'a',
    network: {
      members: ['a', 'b'].map((peer, rank) => ({ peer, rank, address: '' })),
      pairs: () => [pair],
      receivedBytes: async () => performance.now()
    },
    agent: {
      async ask(_, { path }) {
        t.is(polls, 2, 'nothing is sent before the job runs')
        return await new Promise((resolve, reject) => get(url + path, resolve).on('error', reject))
      }
    },
    recentBandwidths,
    isRunning: () => ++polls > 1,
    onMeasured: () => stop.abort(),
    emit: () => {},
    signal: stop.signal
  })
  await bandwidth.run()
  return bandwidth.pairs()[0]?.receiveMbps
}

test('the next lease reuses a result, unless it has another path', async (t) => {
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(PROBE_ROUTE)
  const recent = new Map()
  const mbps = await measured(t, url, recent)
  t.true(Number(mbps) > 0)
  jobApi.close()
  t.is(await measured(t, url, recent), mbps)
  t.is(await measured(t, url, recent, '192.0.2.2'), undefined)
})

test('the bandwidth stays unknown if the member refuses the probe', async (t) => {
  t.is(await measured(t, (await openJobApi(t)).url, new Map()), undefined)
})

test.serial("the job's own traffic counts if it leaves the probe no room", async (t) => {
  let nowMs = Math.ceil(performance.now())
  const clock = mock.method(performance, 'now', () => nowMs)
  t.teardown(() => clock.mock.restore())
  const tunnelBytes = async (): Promise<number> => {
    nowMs += 100
    return nowMs * 5_000
  }
  t.is(await measureDownload(new PassThrough(), 40, tunnelBytes), 40)
})

test('a download that breaks off or stalls gives no number', async (t) => {
  await t.throwsAsync(
    measureDownload(Readable.from([Buffer.alloc(9)]), 1, async () => 0),
    { message: /ended early/ }
  )
  await t.throwsAsync(
    measureDownload(new PassThrough(), 1, async () => 0),
    { message: /stalled/ }
  )
})
