import test from 'ava'
import { versionLine } from '../../core/installation.ts'
import type { ApiClient } from '../http/client.ts'
import type { JobContents } from '../http/exposure.ts'
import { VERSION_HEADER } from '../http/version.ts'
import { findExposure } from './strangers.ts'

test('a strict job is not sent to a node that would ignore the field', async (t) => {
  const submit = async (version: string, strict: boolean) => {
    const client = {
      status: { $get: async () => Response.json({}, { headers: { [VERSION_HEADER]: version } }) },
      privacy: { check: { $post: async () => Response.json({}) } }
    }
    return await findExposure(client as unknown as ApiClient, [{ job: { strict }, variables: [] }])
  }
  await t.throwsAsync(submit('0.4.0 (ecfb8f60)', true), { code: 'ERR_OLD_NODE' })
  await t.notThrowsAsync(submit('0.4.0 (ecfb8f60)', false))
  await t.notThrowsAsync(submit(versionLine(), true))
})

test("the node judges a copy by its original file, but not by a hub's address, which may be private", async (t) => {
  for (const [convertedFrom, judged] of Object.entries({ '/a.csv': '/a.csv', 'hf:datasets/a/b@c0/train': '/copy' })) {
    const check = async ({ json }: { json: { jobs: JobContents[] } }) =>
      Response.json({ warning: json.jobs[0]?.data[0]?.path })
    const client = {
      status: { $get: async () => Response.json({}, { headers: { [VERSION_HEADER]: versionLine() } }) },
      privacy: { check: { $post: check } }
    }
    const job = { data: [{ name: 'training', path: '/copy', convertedFrom }] }
    t.is(await findExposure(client as unknown as ApiClient, [{ job, variables: [] }]), judged)
  }
})
