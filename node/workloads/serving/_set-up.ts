/** Services of a fake node, for tests. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { FakeNode, type Program } from '../base/_fake-node.ts'
import { Services, type ServicesOptions, type ServiceSubmission } from './services.ts'

/** Longer than a timer of Node can wait. */
const TERM_MS = 60 * 86_400_000
const needs = { termMs: TERM_MS, nodes: 1, maxPriceMicroPerGpuHour: 0 }
export const job = { needs, command: ['python', 'main.py'] } as unknown as ServiceSubmission['job']

export async function setUp(
  t: ExecutionContext,
  program: Program,
  options: Pick<ServicesOptions, 'webOrigins' | 'host'> = {}
) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-services-'))
  await writeFile(join(dir, 'main.py'), '')
  const dataDir = join(dir, 'data')
  const node = new FakeNode(program)
  // Teardowns run from the last to the first, so the services are closed before their jobs end.
  t.teardown(async () => {
    node.close()
    await rm(dir, { recursive: true, force: true })
  })
  const open = (): Services => {
    const services = new Services({ node, dataDir, maxArchiveBytes: () => 1_000_000, ...options })
    t.teardown(async () => await services.close())
    return services
  }
  const services = open()
  const plan = { job, port: 8000, replicas: 1, maxRequests: 256, loadMs: 60_000, dir, env: {} }
  const begin = async (change: Partial<ServiceSubmission> = {}, at = services) =>
    await at.begin({ name: 'chat', ...plan, ...change })
  const ask = async (
    body: object | string,
    { path = '/v1/chat/completions', ...more }: { path?: string } & RequestInit = {}
  ) => {
    const { address, key } = await services.list()
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${key}` }
    const sent = typeof body === 'string' ? body : JSON.stringify(body)
    return await fetch(new URL(path, address), { method: 'POST', headers, body: sent, ...more })
  }
  /** Asks with the key of somebody else. */
  const askAs = async (key: string, body: object, path?: string, more: RequestInit = {}) =>
    await ask(body, {
      ...(path === undefined ? {} : { path }),
      headers: { 'content-type': 'application/json', authorization: `Bearer ${key}` },
      ...more
    })
  return { node, services, open, begin, ask, askAs, dataDir }
}

/** Resolves once this is true of the service `chat`. */
export async function until(services: Services, isSo: (view: Awaited<ReturnType<Services['view']>>) => boolean) {
  let view = await services.view('chat')
  while (!isSo(view)) view = await services.wait('chat', view.version, AbortSignal.timeout(60_000))
  return view
}
