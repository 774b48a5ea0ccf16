import test from 'ava'
import { projectFolder } from '../../lease/environment/project/_project.ts'
import { isYamlFile } from './after-file.ts'
import { describeJob } from './describe.ts'
import { jobName, workloadName } from './job/source.ts'

test('a shell line that takes the name of the job that it reads is warned about', async (t) => {
  const warningsOf = async (fields: object): Promise<string[]> => {
    const command = ['python3 -m score $SWARM_DATA/train out/train']
    const asked = { workingDir: 'none', data: ['train=job:train'], ...fields }
    return (await describeJob({ fields: asked, command, env: {} })).warnings
  }
  t.regex((await warningsOf({})).join(), /named train too/)
  t.deepEqual(await warningsOf({ name: 'score' }), [])
})

test('a job is not named after the data path that ends its shell line, but maps and services keep their names', (t) => {
  for (const [line, job, workload] of [
    ['python score.py $SWARM_DATA/train', 'python-score.py', 'train'],
    ['python src/score.py --in=/data/train/', 'python-src-score.py', 'train'],
    ['wc "$SWARM_DATA"/train', 'wc', 'train'],
    ['python data/prepare.py', 'prepare.py', 'prepare.py'],
    ['make && bin/train', 'train', 'train']
  ] as const) {
    t.is(jobName(['bash', '-c', line], ''), job)
    t.is(workloadName(['bash', '-c', line], ''), workload)
  }
})

test('a shell line that ends in .yaml is a job file only if that file exists', (t) => {
  t.false(isYamlFile('cd src && python train.py --config base.yaml'))
  t.true(isYamlFile(`${projectFolder(t, { 'my job.yaml': '' })}/my job.yaml`))
  t.true(isYamlFile('typo.yaml'))
})
