/** For tests: environments of jobs that are built by a double of pip. */
import { writeFileSync } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable, Writable } from 'node:stream'
import type { ExecutionContext } from 'ava'
import type { BuildSpec } from '../../machine/privileged/verbs.ts'
import type { PythonEnvironment } from './python.ts'
import { digestOfText, Layers } from './layers/layers.ts'

/** A digest. */
export const A: string = 'a'.repeat(64)
export const MIB: number = 2 ** 20
/** The managed environment, as far as the tests need it. */
export const environment = {
  key: 'ray-1-numpy-2-py3.11-x86_64',
  path: '/nowhere',
  python: process.execPath,
  pythonMinor: '3.11'
} as PythonEnvironment

/**
 * Prepares a folder of environments and a double of pip, which writes one file for each environment.
 * @param python the Python of the managed environment, by default a double that lists its packages
 */
export async function testEnvironments(t: ExecutionContext, maxBytes = 100 * MIB, python?: string) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-layers-'))
  t.teardown(async () => await rm(dir, { recursive: true, force: true }))
  /** The names of all runs of pip. */
  const builds: string[] = []
  const events: string[] = []
  /** `open` holds pip back until it resolves, and `mib` is the size of what pip writes. */
  const gate: { open?: Promise<void>; mib: number } = { mib: 1 }
  const pips = { running: 0, maxRunning: 0, killed: 0, started: Promise.withResolvers<void>() }
  let changes = 0
  const build = async (spec: BuildSpec) => {
    builds.push(spec.name)
    pips.running += 1
    pips.maxRunning = Math.max(pips.maxRunning, pips.running)
    pips.started.resolve()
    const end = Promise.withResolvers<boolean>()
    void Promise.resolve(gate.open).then(() => end.resolve(true))
    const exited = end.promise.then(async (isDone) => {
      if (isDone) {
        await mkdir(join(spec.folder, 'layer'))
        await writeFile(join(spec.folder, 'layer', 'x.py'), Buffer.alloc(gate.mib * MIB))
      }
      pips.running -= 1
      return { code: isDone ? 0 : null, signal: null, oomKilled: false }
    })
    return {
      pid: 1,
      stdin: new Writable(),
      stdout: Readable.from(
        (async function* () {
          await exited
          yield 'Installing collected packages: x\n'
        })()
      ),
      exited,
      kill: () => {
        pips.killed += 1
        end.resolve(false)
      }
    }
  }
  const clock = { now: Date.now() }
  const open = async (lingerMs = 10_000): Promise<Layers> => {
    const layers = new Layers({
      dir,
      lingerMs,
      maxBytes,
      privileged: { level: 'full', build, destroy: async () => {} },
      environment: { ...environment, python: python ?? (await fakePython(dir)) },
      readOnly: [],
      settings: async () => ({ env: { PIP_NO_INDEX: '1' }, readOnly: [] }),
      wallMs: () => clock.now,
      onChange: () => {
        changes += 1
      }
    })
    await layers.open()
    return layers
  }
  const emit = (event: string): void => void events.push(event)
  return { dir, builds, events, emit, gate, pips, clock, open, changes: () => changes }
}

/** A double of the managed environment's Python, which lists its packages. */
async function fakePython(dir: string): Promise<string> {
  const file = join(dir, 'python')
  writeFileSync(file, '#!/bin/sh\necho \'{"ray": "2.60.0", "pip": "23"}\'\n', { mode: 0o755 })
  return file
}

/** A requirements file that pins its only package, and so is its own lock. */
export const pinned = (name: string): { digest: string; text: string } => {
  const text = `${name}==1 --hash=sha256:${A}\n`
  return { digest: digestOfText(text), text }
}

/** A signal that nobody aborts. */
export const never: AbortSignal = new AbortController().signal
