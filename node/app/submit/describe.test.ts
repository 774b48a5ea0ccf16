import test from 'ava'
import { describeJob } from './describe.ts'

test('a shell line that takes the name of the job that it reads is warned about', async (t) => {
  const warningsOf = async (fields: object): Promise<string[]> => {
    const command = ['python3 -m score $SWARM_DATA/train']
    const asked = { workingDir: 'none', data: ['train=job:train'], ...fields }
    return (await describeJob({ fields: asked, command, env: {} })).warnings
  }
  t.regex((await warningsOf({})).join(), /named train too/)
  t.deepEqual(await warningsOf({ name: 'score' }), [])
})
