import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { duplexPair, PassThrough } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { DAY_MS, MINUTE_MS } from '../../core/text/duration.ts'
import type { PeerService } from '../../jobs/peer-services.ts'
import { EMPTY_MANDATE } from '../../jobs/projects/_mandate.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { ControlPath } from '../control.ts'
import { askHost, type HostReply } from '../own/host-request.ts'
import type { DeputyReport } from '../report.ts'
import type { HostRequest } from '../wire.ts'
import { DeputyHost, type DeputyHostOptions } from './deputy-host.ts'
import type { Sandbox } from './hosted-deputy.ts'

/** A host whose sandboxes are doubles. Anna is a friend, and Ben a member. */
class Bench {
  readonly config = {
    dataDir: mkdtempSync(join(tmpdir(), 'swarm-deputies-')),
    network: 'lab',
    deputies: 'members',
    dataHosts: [],
    deputyPorts: 'none',
    maxDeputies: 8,
    deputyMemoryMib: 768,
    deputyDiskMib: 1,
    deputyIdleMs: 10 * MINUTE_MS
  }
  readonly calls: string[] = []
  readonly sandboxes = new Set<{ crash: (reason: string) => void }>()
  friends = ['anna']
  friendNames: Record<string, string> = {}
  banned: string[] = []
  removed: string[] = []
  readonly outdated = new Map<string, string>()
  level = 'full'
  now = 0
  /** How far the system's time has been set forward. */
  jumpMs = 0
  stopError: string | undefined
  readonly arguments = new Map<string, object>()
  onFault = (error: unknown): void => this.#t.fail(String(error))
  isOnline = false
  startError: string | undefined
  work: Pick<DeputyReport, 'isBusy' | 'isReceiving' | 'unfinished' | 'uncollected' | 'nextDeletionAt'> = {
    isBusy: false,
    uncollected: []
  }
  host: DeputyHost
  readonly #t: ExecutionContext
  #service: PeerService = () => {}

  constructor(t: ExecutionContext) {
    this.#t = t
    this.host = this.#start()
    t.teardown(async () => {
      await this.host.close()
      rmSync(this.config.dataDir, { recursive: true, force: true })
    })
  }

  async restart(): Promise<void> {
    await this.host.close()
    this.host = this.#start()
  }

  async ask(type: HostRequest['type'], user = 'anna', mandate = EMPTY_MANDATE): Promise<HostReply> {
    const [near, far] = duplexPair()
    near.once('close', () => far.destroy())
    this.#service(far, user)
    return await askHost({ open: async () => near }, 'host', { type, mandate }, { timeoutMs: 30_000 })
  }

  async refusal(type: HostRequest['type'], user = 'anna'): Promise<string | undefined> {
    return (await this.ask(type, user)).response.refusal?.code
  }

  /** Creates a deputy, and runs one command on it. */
  async use(user = 'anna'): Promise<void> {
    await this.ask('use', user)
    const { session } = await this.ask('session', user)
    session?.destroy()
    await until(() => this.calls.includes('closed'), 30_000)
  }

  async pass(ms: number): Promise<void> {
    const endAt = this.now + ms
    do {
      this.now = Math.min(endAt, this.now + DAY_MS)
      await this.host.review()
    } while (this.now < endAt)
  }

  has(user: string): boolean {
    return existsSync(join(this.config.dataDir, 'deputies', user))
  }

  #start(): DeputyHost {
    const capabilities = async () => ({ bubblewrap: true, cgroup: 'v2' })
    const contacts = () => ({
      friends: this.friendNames,
      banned: this.banned,
      isPrivate: true,
      members: { ben: 'member:ben' }
    })
    const node = {
      facilities: {
        config: this.config,
        host: () => ({ privileged: { level: this.level, capabilities }, isSwept: true }),
        isOwnOrFriend: (peer: string) => this.friends.includes(peer),
        isGuest: () => false,
        p2p: { outdated: this.outdated }
      },
      people: Object.defineProperty({}, 'contacts', { get: contacts }),
      managed: { isRemoved: (peer: string) => this.removed.includes(peer) },
      invited: { onDeputyGuest: () => {} },
      peerServices: {
        serve: (_: string, service: PeerService) => {
          this.#service = service
          return () => {}
        }
      }
    } as unknown as DeputyHostOptions['node']
    const host = new DeputyHost({
      node,
      onFault: (error) => this.onFault(error),
      now: () => this.now + this.jumpMs,
      monoMs: () => this.now,
      // Only `pass` reviews. It would skip its measurement of the disk while a timer's review takes one.
      tickMs: DAY_MS,
      launch: async () => this.#sandbox()
    })
    host.start()
    return host
  }

  #sandbox(): Sandbox {
    const { promise: ended, resolve: crash } = Promise.withResolvers<string>()
    const handle = { crash }
    this.sandboxes.add(handle)
    const call = async (path: string, argument: object): Promise<unknown> => {
      this.calls.push(path)
      this.arguments.set(path, argument)
      if (path === ControlPath.start && this.startError !== undefined) throw new Error(this.startError)
      return { at: this.now, peer: 'deputy', list: {}, ...this.work }
    }
    const open = (): PassThrough => {
      const stream = new PassThrough().once('close', () => this.calls.push('closed'))
      stream.write('greeting\n')
      return stream
    }
    return {
      ended,
      stop: async () => {
        this.sandboxes.delete(handle)
        if (this.stopError !== undefined) throw new Error(this.stopError)
      },
      channel: { call, open },
      gateway: { setOpen: (isOpen) => void (this.isOnline = isOpen) }
    }
  }
}

const REFUSALS: Array<[string, string, (bench: Bench) => unknown, string | undefined]> = [
  ['a friend', 'anna', (bench) => (bench.config.deputies = 'friends'), undefined],
  ['a member', 'ben', () => {}, undefined],
  ['a member, if only friends are allowed', 'ben', (bench) => (bench.config.deputies = 'friends'), 'not-allowed'],
  ['a stranger', 'eve', () => {}, 'not-allowed'],
  ['a banned member', 'ben', (bench) => bench.banned.push('ben'), 'not-allowed'],
  ['a friend, by default', 'anna', (bench) => (bench.config.deputies = 'off'), 'off'],
  ['a friend, without root', 'anna', (bench) => (bench.level = 'userns'), 'no-sandbox'],
  ['a friend, on a full host', 'anna', (bench) => (bench.config.maxDeputies = 0), 'full']
]

for (const [title, user, prepare, code] of REFUSALS)
  test(`${title} gets ${code ?? 'a deputy'}`, async (t) => {
    const bench = new Bench(t)
    prepare(bench)
    t.is(await bench.refusal('offer', user), code)
    t.is(await bench.refusal('use', user), code)
    t.is(bench.has(user), code === undefined)
  })

test('only `use` creates a deputy, and only a session starts it', async (t) => {
  const bench = new Bench(t)
  t.is(await bench.refusal('sync'), 'unknown')
  t.is(await bench.refusal('session'), 'unknown')
  await bench.ask('use')
  await bench.ask('sync')
  await bench.pass(MINUTE_MS)
  t.is(bench.sandboxes.size, 0)
  const { session } = await bench.ask('session')
  t.is(String((await session?.iterator({ destroyOnReturn: false }).next())?.value), 'greeting\n')
  await bench.pass(9 * MINUTE_MS)
  await bench.pass(9 * MINUTE_MS)
  t.is(bench.sandboxes.size, 1, 'an open session keeps it running')
})

test('a running deputy gets each changed mandate once', async (t) => {
  const bench = new Bench(t)
  await bench.use()
  for (const only of ['', 'mine', 'mine']) await bench.ask('sync', 'anna', { ...EMPTY_MANDATE, only })
  t.is(bench.calls.filter((path) => path === ControlPath.mandate).length, 1)
})

test('a deputy stops ten minutes after its work, wakes to delete a result, and is deleted later', async (t) => {
  const bench = new Bench(t)
  bench.work.isBusy = true
  await bench.use()
  for (let count = 0; count < 3; count++) await bench.pass(9 * MINUTE_MS)
  bench.work = { isBusy: false, uncollected: [{ kind: 'job', id: 'j', name: 'train', deletesAt: 14 * DAY_MS }] }
  await bench.pass(MINUTE_MS)
  await bench.pass(9 * MINUTE_MS)
  t.is(bench.sandboxes.size, 1)
  await bench.pass(MINUTE_MS)
  await bench.restart()
  await bench.pass(7 * DAY_MS)
  t.like((await bench.ask('sync')).response, { isRunning: false, report: bench.work })
  t.is(bench.sandboxes.size, 0)
  await bench.pass(7 * DAY_MS)
  t.is(bench.sandboxes.size, 1)
  await bench.pass(10 * MINUTE_MS)
  await bench.pass(6 * DAY_MS)
  t.is(bench.sandboxes.size, 0, 'the deleted result does not wake it again')
  t.true(bench.has('anna'))
  await bench.pass(DAY_MS)
  t.false(bench.has('anna'))
})

test('a deputy with work returns after a crash, and after a long downtime of its host', async (t) => {
  const bench = new Bench(t)
  bench.work.isBusy = true
  await bench.use()
  for (const { crash } of bench.sandboxes) crash('it ran out of memory')
  await until(() => bench.sandboxes.size === 0, 30_000)
  t.like(await bench.host.list(), { deputies: [{ state: 'stopped', why: 'it ran out of memory' }] })
  await bench.pass(1000)
  t.is(bench.sandboxes.size, 1)
  await bench.host.close()
  bench.now += 20 * DAY_MS
  await bench.restart()
  t.true(await until(() => bench.sandboxes.size === 1, 30_000))
  await bench.pass(MINUTE_MS)
  t.true(bench.has('anna'))
})

const STOPS: Array<[string, (bench: Bench) => Promise<void>, boolean]> = [
  ['its host restarts', async () => {}, false],
  ['its host stops', async (bench) => await bench.host.releaseReplicas(), true],
  [
    'deputies are turned off',
    async (bench) => {
      bench.config.deputies = 'off'
      await bench.pass(0)
      bench.config.deputies = 'friends'
    },
    true
  ]
]

for (const [what, stop, freesGpus] of STOPS)
  test(`a deputy ${freesGpus ? 'stops' : 'keeps'} its replicas if ${what}, and returns`, async (t) => {
    const bench = new Bench(t)
    bench.work = { isBusy: true, uncollected: [], unfinished: [{ kind: 'service', id: 'chat', name: 'chat' }] }
    await bench.use()
    await bench.ask('sync')
    t.like(await bench.host.list(), { deputies: [{ services: 1 }] })
    await stop(bench)
    await bench.restart()
    t.is(bench.calls.includes(ControlPath.release), freesGpus)
    t.true(await until(() => bench.sandboxes.size === 1, 30_000))
  })

for (const state of ['idle', 'failing to start', 'turned off'])
  test(`a deputy that is ${state} after a long outage is kept for three more days`, async (t) => {
    const bench = new Bench(t)
    await bench.use()
    await bench.pass(state === 'idle' ? 10 * MINUTE_MS : 0)
    await bench.host.close()
    bench.now += 20 * DAY_MS
    if (state === 'failing to start') bench.startError = 'it does not respond'
    if (state === 'turned off') bench.config.deputies = 'off'
    await bench.restart()
    await bench.pass(3 * DAY_MS - 1)
    t.true(bench.has('anna'))
    await bench.pass(1)
    t.false(bench.has('anna'))
  })

test('a deputy keeps its results while its user is outdated, and for 14 days after that', async (t) => {
  const bench = new Bench(t)
  await bench.use()
  await bench.pass(10 * MINUTE_MS)
  bench.outdated.set('anna', '0.8.0')
  t.regex(
    (await bench.ask('session')).response.refusal?.message ?? '',
    /keeps your results until you run `swarm update`/
  )
  await bench.pass(30 * DAY_MS)
  bench.outdated.clear()
  await bench.pass(13 * DAY_MS)
  t.true(bench.has('anna'))
  await bench.pass(DAY_MS)
  t.false(bench.has('anna'))
})

test('a jump of the clock neither restarts a deputy, nor deletes its results, nor ends its supervision', async (t) => {
  const bench = new Bench(t)
  const count = (path: string): number => bench.calls.filter((each) => each === path).length
  bench.work.isBusy = true
  await bench.use()
  bench.jumpMs = 365 * DAY_MS
  await bench.pass(MINUTE_MS)
  t.like(bench.arguments.get(ControlPath.report), { keepsUntil: 368 * DAY_MS + MINUTE_MS })
  bench.jumpMs = 0
  await bench.pass(MINUTE_MS)
  t.deepEqual([count(ControlPath.start), count(ControlPath.report)], [1, 2])
})

test('a deputy that was turned off continues with the mandate that came meanwhile', async (t) => {
  const bench = new Bench(t)
  await bench.use()
  bench.config.deputies = 'off'
  await bench.pass(0)
  await bench.ask('sync', 'anna', { ...EMPTY_MANDATE, only: 'mine' })
  bench.config.deputies = 'friends'
  await bench.pass(0)
  t.like(bench.arguments.get(ControlPath.start), { mandate: { only: 'mine' } })
})

test("a removed member's deputy returns if that is undone, and is otherwise deleted on its usual day", async (t) => {
  const bench = new Bench(t)
  await bench.use('ben')
  bench.removed = ['ben']
  await bench.pass(13 * DAY_MS)
  bench.removed = []
  t.is(await bench.refusal('session', 'ben'), undefined)
  bench.removed = ['ben']
  await bench.pass(14 * DAY_MS - 1)
  t.is(await bench.refusal('session', 'ben'), 'off')
  t.deepEqual([bench.has('ben'), bench.sandboxes.size], [true, 0])
  await bench.pass(1)
  t.false(bench.has('ben'))
})

test('a removal that fails is repeated', async (t) => {
  const bench = new Bench(t)
  bench.onFault = () => {}
  await bench.use()
  bench.stopError = 'its cgroup is busy'
  await t.throwsAsync(bench.host.remove('anna'), { message: bench.stopError })
  await bench.pass(0)
  t.false(bench.has('anna'))
})

test('a failed start tells the user why, and is retried ever less often', async (t) => {
  const bench = new Bench(t)
  bench.startError = 'its journal is damaged'
  await bench.ask('use')
  t.regex((await bench.ask('session')).response.refusal?.message ?? '', /journal is damaged/)
  for (let second = 0; second < 20; second++) await bench.pass(1000)
  t.is(bench.calls.length, 5)
  t.is(await bench.refusal('sync'), 'failed')
})

const ENDINGS: Array<[string, string, (bench: Bench) => unknown, 'deleted' | 'stopped']> = [
  ['its user removes it', 'anna', async (bench) => await bench.ask('remove'), 'deleted'],
  ['the owner removes it', 'anna', async (bench) => await bench.host.remove('anna'), 'deleted'],
  ['the owner names the member', 'ben', async (bench) => await bench.host.remove('ben'), 'deleted'],
  ['the owner names member:NAME', 'ben', async (bench) => await bench.host.remove('member:ben'), 'deleted'],
  ['the friend is removed', 'anna', (bench) => bench.friends.pop(), 'stopped'],
  ['the member is removed', 'ben', (bench) => bench.removed.push('ben'), 'stopped'],
  ['the member is banned', 'ben', (bench) => bench.banned.push('ben'), 'stopped'],
  ['deputies are turned off', 'anna', (bench) => (bench.config.deputies = 'off'), 'stopped'],
  ['only friends are allowed', 'ben', (bench) => (bench.config.deputies = 'friends'), 'stopped'],
  ['the host changes its network', 'anna', (bench) => (bench.config.network = 'other'), 'stopped']
]

for (const [title, user, change, outcome] of ENDINGS)
  test(`a deputy is ${outcome} if ${title}`, async (t) => {
    const bench = new Bench(t)
    await bench.use(user)
    await change(bench)
    await bench.pass(0)
    t.is(bench.sandboxes.size, 0)
    t.is(bench.has(user), outcome === 'stopped')
    t.is(bench.calls.includes(ControlPath.cancel), outcome === 'deleted')
    const code = await bench.refusal('sync', user)
    t.is(code === 'unknown' || code === 'not-allowed', outcome === 'deleted', 'the user hears whether it is gone')
    t.is((await bench.refusal('logout', user)) === 'failed', outcome === 'stopped', 'a stopped one keeps its logins')
  })

test('a logout wakes an idle deputy', async (t) => {
  const bench = new Bench(t)
  await bench.use()
  await bench.pass(10 * MINUTE_MS)
  t.is(await bench.refusal('logout'), undefined)
  t.deepEqual(bench.calls.slice(-2), [ControlPath.start, ControlPath.logout])
})

test('beyond its quota, a deputy loses its network, and then runs only for its user', async (t) => {
  const bench = new Bench(t)
  bench.work.isBusy = true
  await bench.use()
  const home = join(bench.config.dataDir, 'deputies/anna/home')
  mkdirSync(home)
  const store = async (share: number): Promise<[boolean, number]> => {
    writeFileSync(join(home, 'result'), Buffer.alloc(share * 2 ** 20, 1))
    await bench.pass(2 * MINUTE_MS)
    return [bench.isOnline, bench.sandboxes.size]
  }
  t.deepEqual(await store(1.125), [true, 1])
  t.deepEqual(await store(1.375), [false, 1])
  t.deepEqual(await store(0.5), [true, 1])
  t.deepEqual(await store(2), [false, 0])
  t.deepEqual(await store(2), [false, 0], 'its work does not start it')
  const { response, session } = await bench.ask('session')
  t.is(response.refusal, undefined)
  t.deepEqual(await store(2), [false, 1], 'a download may take long')
  session?.destroy()
  t.deepEqual(await store(0.5), [true, 1])
  writeFileSync(join(home, 'result'), Buffer.alloc(2 * 2 ** 20, 1))
  await bench.pass(MINUTE_MS)
  t.is(bench.sandboxes.size, 1, 'it has time to make room')
})

test('a result beyond the quota arrives whole, unless its user can make room', async (t) => {
  const bench = new Bench(t)
  bench.work = { isBusy: true, isReceiving: true, uncollected: [] }
  await bench.use()
  const home = join(bench.config.dataDir, 'deputies/anna/home')
  mkdirSync(home)
  writeFileSync(join(home, 'partial'), Buffer.alloc(3 * 2 ** 20, 1))
  const isOnlineWith = async (work: Partial<Bench['work']>): Promise<boolean> => {
    bench.work = { ...bench.work, ...work }
    await bench.pass(MINUTE_MS)
    return bench.isOnline
  }
  for (const _ of [1, 2, 3]) t.true(await isOnlineWith({}))
  t.false(await isOnlineWith({ uncollected: [{ kind: 'job', id: 'j', name: 'train', deletesAt: 14 * DAY_MS }] }))
  t.true(await isOnlineWith({ uncollected: [] }))
  t.false(await isOnlineWith({ isReceiving: false }))
})

test('a deputy with a damaged record says why it waits, and is deleted if its user never returns', async (t) => {
  const bench = new Bench(t)
  await bench.use()
  await bench.host.close()
  writeFileSync(join(bench.config.dataDir, 'deputies/anna/record.json'), '{')
  await bench.restart()
  t.like(await bench.host.list(), { deputies: [{ state: 'stopped', why: "it waits for its user's machine" }] })
  await bench.pass(14 * DAY_MS)
  t.false(bench.has('anna'))
})

test('a damaged record costs no files', async (t) => {
  const bench = new Bench(t)
  await bench.use()
  await bench.host.close()
  writeFileSync(join(bench.config.dataDir, 'deputies/anna/record.json'), '{')
  await bench.restart()
  await bench.pass(DAY_MS)
  t.is(await bench.refusal('session'), undefined)
})

test('a name that fits a friend and a member removes neither deputy', async (t) => {
  const bench = new Bench(t)
  bench.friendNames = { anna: 'ben' }
  for (const user of ['anna', 'ben']) await bench.ask('use', user)
  await t.throwsAsync(bench.host.remove('ben'), { message: /fits ben and member:ben; choose one/ })
  t.true(bench.has('anna') && bench.has('ben'))
})

test('an idle deputy wakes once to delete a collected result', async (t) => {
  const bench = new Bench(t)
  bench.work.nextDeletionAt = 5 * DAY_MS
  await bench.use()
  await bench.pass(10 * MINUTE_MS)
  await bench.pass(4 * DAY_MS)
  t.is(bench.sandboxes.size, 0)
  await bench.pass(DAY_MS)
  t.is(bench.sandboxes.size, 1)
  await bench.pass(10 * MINUTE_MS)
  await bench.pass(2 * DAY_MS)
  t.is(bench.sandboxes.size, 0)
})
