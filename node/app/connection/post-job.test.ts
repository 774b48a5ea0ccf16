import test from 'ava'
import { versionLine } from '../../core/installation.ts'
import { projectFolder } from '../../lease/environment/project/_project.ts'
import type { ApiClient } from '../http/client.ts'
import { VERSION_HEADER } from '../http/version.ts'
import { describeJob } from '../submit/describe.ts'
import type { Submission } from '../submit/job/submission.ts'
import { postJob } from './post-job.ts'

test('the caller reserves a result directory only for a node of another version', async (t) => {
  const { body } = await describeJob({ fields: {}, command: ['true'], directory: projectFolder(t, {}), env: {} })
  const sent: Submission[] = []
  for (const version of [versionLine(), '0.4.0 (79889712)', '0.4.0 (79889712)']) {
    const client = {
      status: { $get: async () => Response.json({}, { headers: { [VERSION_HEADER]: version } }) },
      jobs: { $post: async ({ json }: { json: Submission }) => Response.json({ job: `j-${sent.push(json)}` }) }
    }
    t.is((await postJob(client as unknown as ApiClient, body)).output, sent.at(-1)?.output ?? '')
  }
  t.like(sent, [
    { output: body.output, reserveOutput: true },
    { output: body.output, reserveOutput: false },
    { output: `${body.output}-2`, reserveOutput: false }
  ])
})
