import test from 'ava'
import { fileListText, fileText } from '../mcp/files.ts'
import type { ApiClient } from '../http/client.ts'
import { jobOf } from './job.ts'

test('the client and MCP name the URL of a result that is only in a bucket', async (t) => {
  const url = `s3://lab/${'runs/'.repeat(20)}42`
  const row = { name: 'anna', folder: '', missing: false }
  const folders = [{ ...row, reason: `uploaded directly to ${url}`, files: [] }]
  const calls = {
    result: { $post: async () => Response.json({ providers: [row], upload: { url } }) },
    files: { $get: async () => Response.json({ folders }) }
  }
  const client = { jobs: { ':job': calls } } as unknown as ApiClient
  await t.throwsAsync(jobOf(client, 'job').files(), { message: new RegExp(url) })
  t.regex(await fileListText(client, 'job'), new RegExp(url))
  t.regex(await fileText(client, 'job', 'model.pt', 0), new RegExp(url))
})
