import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { parseSetting } from '../../core/config/setting.ts'
import { readJobFile, taskParts, withFlags } from '../submit/job-file.ts'
import { convert } from '../submit/task-files/convert.ts'
import { readNeeds } from '../submit/job/needs.ts'
import { readSubmission } from '../submit/job/submission.ts'
import { modelService } from '../engines/service/model.ts'

function write(t: ExecutionContext, text: string): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-no-gpu-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'file'), text)
  return join(dir, 'file')
}

for (const gpus of ['0', 'none', 0]) {
  test(`gpus ${JSON.stringify(gpus)} is the same as leaving it out`, (t) => {
    t.deepEqual(readNeeds({ gpus, memory: '1GB' }), readNeeds({ memory: '1GB' }))
    t.is(readNeeds(readJobFile(write(t, `command: ls\ngpus: ${gpus}`), {}).flags).gpus, undefined)
    t.deepEqual(modelService('hf:a/b', { gpus }, []), modelService('hf:a/b', {}, []))
    t.is(parseSetting('claimGpus', gpus, 'gpus'), '')
  })

  test(`gpus ${JSON.stringify(gpus)} overrides job files and task files`, (t) => {
    const file = readJobFile(write(t, 'command: ls\ngpus: 2\nminCuda: 13.0'), {})
    t.is(readNeeds(file.flags).gpus?.count, 2)
    t.is(readSubmission(withFlags(file, { gpus }).flags, ['ls'], {}, false).needs.gpus, undefined)
    for (const [tool, text] of [
      ['SkyPilot', 'run: ls\nresources: {instance_type: m5.large}'],
      ['SkyPilot', 'run: ls\nresources: {accelerators: A100}'],
      ['dstack', 'type: task\ncommands: [ls]\nresources: {gpu: A100}'],
      ['Slurm', '#!/bin/bash\n#SBATCH --gpus-per-task=2\nls']
    ] as const) {
      const path = write(t, text)
      const flags = { gpus, workingDir: join(path, '..') }
      const task = convert(tool, path, { flags, args: [], variables: {}, own: {} })
      t.deepEqual(task.refusals, [])
      t.is(readNeeds(withFlags(taskParts(task, {}), flags).flags).gpus, undefined)
      t.notRegex(JSON.stringify(task.job), /SLURM_GPUS/)
    }
  })
}
