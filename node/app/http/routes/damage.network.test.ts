import { existsSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { needs } from '../../../jobs/running/_network.ts'
import { type Clinic, openClinic } from '../../../jobs/running/_patients.ts'
import type { Damage } from '../../../workloads/base/damage.ts'
import { Maps } from '../../../workloads/maps/maps.ts'
import { Steps } from '../../../workloads/pipelines/steps.ts'
import { Services } from '../../../workloads/serving/services.ts'
import { PLAN } from '../../../workloads/studies/_studies.ts'
import { Studies } from '../../../workloads/studies/studies.ts'
import { eventually } from '../_released.ts'
import { callOperation } from '../client.ts'
import { serveApi } from '../server.ts'
import { socketPath } from '../socket.ts'

const DAMAGES: Record<string, (text: string) => string> = {
  'cut off': (text) => text.slice(0, text.length / 2),
  empty: () => '',
  reshaped: (text) => JSON.stringify({ ...JSON.parse(text), job: [], steps: {}, batch: 1, bytes: '' })
}

/** Each kind's route, name and state file. The first four have running jobs. */
const KINDS = [
  ['services', 'shop', 'services/shop/service.json'],
  ['studies', 'rates', 'studies/rates/study.json'],
  ['maps', 'render', 'maps/render/map.json'],
  ['steps', 'night', 'steps/night/steps.json'],
  ['services', 'batch_1', 'batches/batch_1/batch.json'],
  ['services', 'ftjob-1', 'fine-tuning/jobs/ftjob-1/job.json'],
  ['services', 'file-1', 'fine-tuning/files/file-1/file.json']
] as const

interface Answer {
  damaged?: Damage[]
  warnings: string[]
  workloads: Array<{ state: string }>
}

async function leaveWorkloadsRunning({ node, at }: Clinic): Promise<void> {
  const options = { node, dataDir: at('requester'), maxArchiveBytes: () => 1e6 }
  const services = new Services(options)
  const studies = new Studies(options)
  const maps = new Maps(options)
  const steps = new Steps({ ...options, maps })
  const program = { job: { needs: { ...needs, nodes: 1 }, command: ['cat'], waitMs: 1e6 }, dir: at('code'), env: {} }
  const map = { inputs: ['1..1'], from: at('code') }
  const hasJob = async (workload: string) => await eventually(async () => node.costs.activeJobs(workload)[0])
  await studies.begin({
    ...program,
    name: 'rates',
    plan: { ...PLAN, trials: 1 },
    output: at('a'),
    reportTimeoutMs: 1e6
  })
  await hasJob('study/rates')
  await services.begin({ ...program, name: 'shop', port: 8000, replicas: 1, maxRequests: 1, loadMs: 1e6 })
  await maps.begin({ ...program, ...map, name: 'render', output: at('b') })
  await steps.begin({ name: 'night', output: at('c'), steps: [{ ...program, name: 'each', after: [], map }] })
  await Promise.all(['service/shop', 'map/render', 'steps/night'].map(hasJob))
  for (const manager of [services, studies, steps, maps]) await manager.close()
}

async function openApi(t: ExecutionContext, { node, at }: Clinic) {
  const socket = socketPath(at('requester'))
  const onFault = (error: unknown): void => t.fail(String(error))
  const server = await serveApi(node, {
    socket,
    version: '',
    explain: async () => [],
    shutdown: async () => {},
    onFault
  })
  t.teardown(server.close)
  const call = async (operation: string, query = {}) => (await callOperation(socket, operation, { query })) as Answer
  const find = async (route: string, name: string) =>
    (await call(`GET /v1/${route}`)).damaged?.find((one) => one.name === name)
  return { call, find, close: server.close }
}

test('a damaged workload of any kind is listed, and removing it stops its jobs', async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  await leaveWorkloadsRunning(clinic)
  const intact = KINDS.map(([, id, path]) => {
    const file = `requester/${path}`
    return { file, text: existsSync(at(file)) ? readFileSync(at(file), 'utf8') : JSON.stringify({ id }) }
  })
  for (const [how, damage] of Object.entries(DAMAGES)) {
    for (const { file, text } of intact) write({ [file]: damage(text) })
    const { call, find, close } = await openApi(t, clinic)
    const { workloads } = await call('GET /v1/jobs', { group: 'true' })
    t.is(workloads.filter(({ state }) => state === 'damaged').length, 4, how)
    for (const [route, name, path] of KINDS) {
      const { message } = await eventually(async () => await find(route, name))
      t.regex(message, new RegExp(`${path}.* remove ${name}`), how)
      t.true((await call('GET /v1/status')).warnings.includes(message), `${name}, ${how}`)
      await t.throwsAsync(call(`GET /v1/${route}/${name}`), { message })
    }
    await close()
  }
  const { call, find } = await openApi(t, clinic)
  t.true(node.jobs().some(({ phase }) => phase !== 'ended'))
  for (const [route, name, path] of KINDS) {
    await eventually(async () => await find(route, name))
    await call(`DELETE /v1/${route}/${name}`)
    t.is(await find(route, name), undefined)
    t.false(existsSync(dirname(at(`requester/${path}`))), name)
  }
  t.like(await call('GET /v1/maps/night-each'), { state: 'stopped' })
  await eventually(async () => node.jobs().every(({ phase }) => phase === 'ended') || undefined)
  t.notRegex(String((await call('GET /v1/status')).warnings), /damaged/)
})
