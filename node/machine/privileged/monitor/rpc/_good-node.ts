/** A stand-in that uses all that the verbs pass besides data. It ends by itself only if nothing stays open. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { linkSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import { isSandboxed } from '../../sandbox/spawn-closed.ts'
import { build, newDirectory, newNetwork, output, program, sandbox, scenario, verbs } from './_stand-in.ts'
import { monitorConnection } from './connection.ts'

const OWN = '100.64.0.1'
const OTHER = '100.64.0.2'
const ECHO = 7
const BULK = randomBytes(4 << 20)

async function programs(name: string): Promise<void> {
  const first = await verbs.createSandbox(sandbox(name))
  assert(isSandboxed(first.pid))
  assert(await monitorConnection().call<boolean>('hasJobFiles', name))
  verbs.guardMemory(name, { reservedMib: 256, unitMib: 1024, onEvicted: () => assert.fail() })
  const numbers = Array.from({ length: 12 }, (_, index) => String(index))
  assert.deepEqual(await Promise.all(numbers.map((each) => output(name, `printf ${each}`))), numbers)
  const cat = await verbs.exec(name, program('cat'))
  cat.stdin.end(BULK)
  assert(BULK.equals(await buffer(cat.stdout!)))
  const sleeper = await verbs.exec(name, { ...program('exec sleep 600'), stdin: 'ignore' })
  sleeper.kill('SIGKILL')
  assert.equal((await sleeper.exited).signal, 'SIGKILL')
  assert.equal(await text((await verbs.build(build('echo built'))).stdout!), 'built\n')
  first.stdin.write('\n')
  assert.deepEqual(await first.exited, { code: 7, signal: null, oomKilled: false })
}

async function streams(name: string): Promise<void> {
  await verbs.assignAddresses(name, [`${OWN}/16`])
  let last = new PassThrough()
  await verbs.routeStreams(name, [OTHER], async (_, port) => {
    if (port !== ECHO) throw new Error('closed')
    last = new PassThrough()
    return last
  })
  const connect = (): Promise<Socket> => verbs.connect(name, ECHO, OTHER)
  assert(BULK.equals(await buffer((await connect()).end(BULK))))
  const numbers = Array.from({ length: 100 }, (_, index) => String(index))
  assert.deepEqual(await Promise.all(numbers.map(async (each) => await text((await connect()).end(each)))), numbers)
  await assert.rejects(verbs.connect(name, 8000, OTHER), { name: 'PrivilegedError', code: 'connect-failed' })
  const broken = await connect()
  last.destroy()
  await assert.rejects(buffer(broken), { code: 'ECONNRESET' })
  const resetting = await connect()
  await new Promise((resolve) => resetting.write('half of it', resolve))
  resetting.resetAndDestroy()
  await once(last, 'error')
  assert(!last.writableEnded)

  const listener = await verbs.listen(name, OWN, 8000)
  listener.on('connection', (socket) => socket.write(socket.remoteAddress ?? ''))
  assert.equal(String(await once(await verbs.connect(name, 8000, OWN, OTHER), 'data')), OTHER)
}

async function gate(name: string): Promise<void> {
  const hostDir = newDirectory('datasets')
  const files = Array.from({ length: 600 }, (_, index) => join(hostDir, String(index)))
  for (const file of files) writeFileSync(file, 'hole')
  const wanted = Promise.withResolvers<string>()
  const events = { onWanted: wanted.resolve, onBroken: () => assert.fail() }
  await assert.rejects(verbs.makeGate(name, Promise.reject(new Error('none')), events), { message: 'none' })
  const shown = newDirectory('work')
  linkSync(join(hostDir, '599'), join(shown, 'late'))
  const made = verbs.createSandbox(sandbox(name, { binds: [{ hostDir: shown, inside: '/data' }] })).then(() => {})
  const held = await verbs.makeGate(name, made, events)
  await held.hold(new Set(files))
  const read = output(name, 'cat /data/late')
  const path = await wanted.promise
  writeFileSync(path, 'late', { flag: 'r+' })
  held.release(path)
  assert.equal(await read, 'late')
  held.open()
}

async function crash(name: string): Promise<void> {
  await verbs.keepReady(1)
  await verbs.createSandbox(sandbox(name, { argv: ['/bin/sleep', '600'] }))
  await verbs.listen(name, '127.0.0.1', 8000)
  void verbs.makeGate(name, new Promise(() => {}), { onWanted: () => {}, onBroken: () => {} })
  void verbs.build(build('sleep 600'))
  await verbs.oomKills(name)
  process.kill(process.pid, 'SIGKILL')
}

const name = await newNetwork()
await { programs, streams, gate, crash }[scenario]!(name)
await verbs.destroy(name)
assert.equal(await monitorConnection().call('hasJobFiles', name), false)
