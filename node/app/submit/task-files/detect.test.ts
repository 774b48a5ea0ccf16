import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../../files/data/_sets.ts'
import { readStepsFile } from '../pipeline/steps-file.ts'
import { hasSteps, toolOf } from './detect.ts'

for (const [text, expected] of [
  ['steps:\n  a:\n    command: ls', 'pipeline'],
  ['{"steps": {"a": {"command": "ls"}}}', 'pipeline'],
  ['{\n  "steps": {"a": {"command": "ls"}}\n}', 'pipeline'],
  ['  steps:\n    a: {command: ls}', 'pipeline'],
  ['{command: ls, env: {\nsteps: 5}}', 'job'],
  ['{"run": "ls"}', 'SkyPilot'],
  ['name: a\n---\nrun: ls', 'SkyPilot'],
  ['{"type": "task", "commands": ["ls"]}', 'dstack'],
  ['- steps', 'job'],
  ['', 'job']
] as const)
  test(`${JSON.stringify(text)} is a ${expected} file`, async (t) => {
    const file = join(await scratch(t), 'work.yaml')
    writeFileSync(file, text)
    t.is(toolOf(file) ?? (hasSteps(file) ? 'pipeline' : 'job'), expected)
    if (expected === 'pipeline') t.like(readStepsFile(file, {}, {}).steps, [{ name: 'a' }])
  })
