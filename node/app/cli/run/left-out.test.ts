import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { Command } from 'commander'
import { makePlace, serveDouble } from '../_harness.ts'
import { plainSink } from '../../terminal/output.ts'
import { submitAndFollow } from './run.ts'

for (const mode of [{ quiet: true }, { detach: true }] as const)
  test(`with --${Object.keys(mode).join()}, a run names a file whose packages it does not get`, async (t) => {
    const { dataDir, workDir, env } = makePlace(t)
    await serveDouble(t, dataDir)
    writeFileSync(join(workDir, 'Pipfile'), '[packages]\nnumpy = "<2"')
    writeFileSync(join(workDir, 'a.py'), 'import numpy')
    let said = ''
    const err = plainSink((text) => {
      said += String(text)
    })
    const output = { json: false, out: plainSink(() => {}), err }
    const flags = { ...mode, workingDir: workDir, output: join(workDir, 'out') }
    const invocation = { flags, args: ['python', 'a.py'], output, env, command: new Command() }
    t.is(await submitAndFollow(invocation, { follow: async () => 0 }), 0)
    t.regex(said, /left out Pipfile: Swarm does not read its dependencies/)
  })
