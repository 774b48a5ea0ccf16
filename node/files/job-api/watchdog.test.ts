import { mock } from 'node:test'
import test, { type ExecutionContext } from 'ava'
import { openJobApi } from './_listener.ts'
import { Watchdog } from './watchdog.ts'

async function start(t: ExecutionContext) {
  const watchdog = new Watchdog()
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(watchdog.route)
  mock.timers.enable({ apis: ['setInterval'] })
  t.teardown(() => mock.timers.reset())
  const beat = async (monitor: number): Promise<void> => {
    await fetch(`${url}/watchdog`, { method: 'POST', body: JSON.stringify({ monitor, limitSeconds: 90 }) })
  }
  const after = async (seconds: number): Promise<string> => {
    mock.timers.tick(seconds * 1000)
    return await Promise.race([watchdog.hung, Promise.resolve('alive')])
  }
  return { watchdog, beat, after }
}

test.serial('each monitor has its own deadline, from its latest heartbeat', async (t) => {
  const { beat, after } = await start(t)
  t.is(await after(1000), 'alive', 'a program without monitors')
  for (let round = 0; round < 3; round++) {
    await Promise.all([beat(1), beat(2)])
    t.is(await after(90), 'alive')
  }
  await beat(1)
  t.is(await after(1), 'its process hung for 90 s')
})

test.serial('a late heartbeat does not rearm a closed watchdog', async (t) => {
  const { watchdog, beat, after } = await start(t)
  watchdog.close()
  await beat(1)
  t.is(await after(1000), 'alive')
})
