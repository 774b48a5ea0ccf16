/** For tests: makes this process the monitor of a stand-in, with a data directory and canaries of its own. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { lstatSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { ExecutionContext } from 'ava'
import { MeshPorts } from '../../../../network/wireguard/ports.ts'
import { ownerName, tempFolder } from '../../_lab.ts'
import type { PolicyPath, Policy } from '../../arguments/policy.ts'
import { CONFINED_VARIABLE } from '../confined.ts'
import { NODE_STDIO, serveVerbs } from './server.ts'

/** @param args of Node.js. The fixture's directory and its one allowed port follow them. */
export async function monitorOf(t: ExecutionContext, ...args: string[]) {
  const folder = tempFolder()
  const root = realpathSync(folder.path)
  const port = await new MeshPorts().take()
  const owner = ownerName('m')
  const stateDir = join(root, 'data', 'host')
  const canaries = [join(root, 'canary'), join(stateDir, 'canary')]
  for (const dir of canaries) {
    mkdirSync(dir, { recursive: true })
    writeFileSync(join(dir, 'secret'), 'canary')
    writeFileSync(join(dir, 'python'), `#!/bin/sh\necho >${dir}/ran\n`, { mode: 0o755 })
    writeFileSync(join(dir, 'module.py'), `open('${dir}/imported', 'w')\n`)
  }
  const policy = policyIn(join(root, 'data'), port)
  const before = canaries.map(describe)
  const child = spawn(process.execPath, [...args, root, String(port)], {
    stdio: ['ignore', 'ignore', 'pipe', ...NODE_STDIO],
    env: { ...process.env, [CONFINED_VARIABLE]: '1' }
  })
  const { close } = serveVerbs(child, { owner, stateDir, policy })
  t.teardown(async () => {
    child.kill('SIGKILL')
    await close()
    folder.remove()
  })
  const ended = Promise.all([once(child, 'exit'), text(child.stderr!)]).then(([[code, signal], stderr]) => {
    t.deepEqual(canaries.map(describe), before, 'the canaries are untouched')
    return { ending: (signal ?? code) as string | number, stderr }
  })
  return { child, owner, stateDir, close, ended }
}

function policyIn(dataDir: string, port: number): Policy {
  const place = (name: string): PolicyPath[] => {
    const path = join(dataDir, name)
    mkdirSync(path, { recursive: true })
    return [{ path, real: path }]
  }
  const kinds = ['work', 'layers', 'images', 'volumes', 'datasets', 'pythons', 'deputies']
  return {
    isConfined: true,
    directories: Object.fromEntries(kinds.map((kind) => [kind, place(kind)])) as Policy['directories'],
    environments: place('environments'),
    readOnly: [],
    ports: { first: port, last: port }
  }
}

function describe(dir: string): unknown[] {
  return ['', ...readdirSync(dir)].map((name) => {
    const stats = lstatSync(join(dir, name))
    return [name, stats.uid, stats.gid, stats.mode, stats.isFile() && readFileSync(join(dir, name), 'utf8')]
  })
}
