/** Which changes of a project need a new build. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import type { SandboxProcess } from '../../machine/privileged/verbs.ts'
import { projectFolder } from '../environment/project/_project.ts'
import { SetupRecorder } from './setup-recorder.ts'

const MAIN = fileURLToPath(new URL('../../python/_swarm_setup/main.py', import.meta.url))
const PROJECT = { 'setup.py': '', 'train.py': '', 'csrc/a.c': 'a', 'flags.txt': '-O2', 'model.bin': '1' }
const BUILD = 'cat flags.txt csrc/*.c > kernels.so'

const ROWS: Record<string, { change: Record<string, string>; isReused: boolean }> = {
  'the same files': { change: {}, isReused: true },
  'new and changed results': { change: { 'model.bin': '2', 'runs/1/loss.txt': '', 'loss.txt': '' }, isReused: true },
  'an edited script that the build did not read': { change: { 'train.py': 'pass' }, isReused: true },
  'an edited source': { change: { 'csrc/a.c': 'b' }, isReused: false },
  'another edited file that the build read': { change: { 'flags.txt': '-O3' }, isReused: false },
  'a new source': { change: { 'csrc/b.c': 'b' }, isReused: false }
}

/** Lays out a fresh sandbox without mounts, and starts its recorder. */
function startJob(root: string, files: Record<string, string>): SetupRecorder {
  rmSync(root, { recursive: true })
  mkdirSync(join(root, 'dev/shm'), { recursive: true })
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, 'sent', name)), { recursive: true })
    writeFileSync(join(root, 'sent', name), text)
  }
  cpSync(join(root, 'sent'), join(root, 'work'), { recursive: true })
  const child = spawn('python3', ['-S', '-B', MAIN], { env: { ...process.env, SWARM_ROOT: root } })
  const exited = once(child, 'exit').then(([code]) => ({ code }))
  return new SetupRecorder(Object.assign(child, { exited }) as unknown as SandboxProcess)
}

for (const [title, { change, isReused }] of Object.entries(ROWS))
  test(`a build is ${isReused ? 'reused' : 'repeated'} with ${title}`, async (t) => {
    const root = projectFolder(t, {})
    const build = (): string => String(execFileSync('sh', ['-c', `${BUILD}; cat kernels.so`], { cwd: `${root}/work` }))
    const request = { script: '', inputs: [], isBuild: true }
    using first = startJob(root, PROJECT)
    const { digest } = await first.begin(request)
    build()
    await first.finish()
    const snapshot = await buffer((await first.snapshot()).content)
    using second = startJob(root, { ...PROJECT, ...change })
    t.is((await second.begin(request)).digest === digest && (await second.restore(Readable.from(snapshot))), isReused)
    if (isReused) t.is(readFileSync(join(root, 'work/kernels.so'), 'utf8'), build())
  })
