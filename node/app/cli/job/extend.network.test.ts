import test from 'ava'
import { swarmVersion } from '../../../core/installation.ts'
import { HOUR_MS } from '../../../core/text/duration.ts'
import { needs, TestNetwork } from '../../../jobs/running/_network.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { makePlace, swarm } from '../_harness.ts'

test.serial('a running job gets more time, up to the limit of its provider', async (t) => {
  t.timeout(180_000)
  const gate = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, { program: async () => await gate.promise })
  const lab = await network.start('lab', 'provider', {}, { maxTermMs: '3h' })
  const anna = await network.start('anna', 'requester')
  await anna.people.join(lab.people.invite('anna', Date.now() + 60_000), 'lab')
  const { dataDir, env } = makePlace(t)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(anna, { ...options, socket: socketPath(dataDir) })).close)
  const run = async (line: string) => await swarm(line.split(' '), { cwd: dataDir, env })
  const submit = async (termMs: number): Promise<string> => {
    const more = { needs: { ...needs, nodes: 1, termMs }, waitMs: 120_000 }
    return (await anna.submit(await network.submission(undefined, more))).job
  }
  const job = await submit(HOUR_MS)
  await anna.wait(job, { until: 'running' })
  const queued = await submit(24 * HOUR_MS)

  t.regex((await run(`job extend ${job} --max-time 2h`)).stderr, /may run for 2 h.*, until \d{4}-/)
  t.regex((await run(`job show ${job}`)).stdout, /time limit:? +2 h/)
  t.is(JSON.parse((await run(`job extend ${job} --max-time 2h --json`)).stdout).maxTimeMs, 2 * HOUR_MS)

  const refusals: Array<[string, RegExp]> = [
    [`${job} --max-time 4h`, /limit of 2h: lab allows no longer jobs; .* --max-time 3h/],
    [`${job} --max-time 1h`, /can only be raised/],
    [`${job} --wait 1h`, /use --max-time/],
    [job, /either --max-time or --wait/],
    [`${queued} --max-time 2d`, /not running yet/]
  ]
  for (const [words, expected] of refusals) {
    const { code, stderr } = await run(`job extend ${words}`)
    t.is(code, 2, words)
    t.regex(stderr.replaceAll(/\s+/g, ' '), expected)
  }
  t.is(anna.job(job).maxTimeMs, 2 * HOUR_MS)
  t.is((await run(`job extend ${job} --max-time 3h`)).code, 0)

  gate.resolve(0)
  t.is((await anna.wait(job)).outcome?.cause, 'succeeded')
  t.is((await anna.wait(queued)).maxTimeMs, 3 * HOUR_MS, 'the provider shortens the default limit')
  t.regex((await run(`job extend ${job} --max-time 4h`)).stderr, /already ended/)
})
