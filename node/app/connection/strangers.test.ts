import test from 'ava'
import type { ApiClient } from '../http/client.ts'
import type { JobContents } from '../http/exposure.ts'
import { findExposure } from './strangers.ts'

test("the node judges a copy by its original file, but not by a hub's address, which may be private", async (t) => {
  for (const [convertedFrom, judged] of Object.entries({ '/a.csv': '/a.csv', 'hf:datasets/a/b@c0/train': '/copy' })) {
    const check = async ({ json }: { json: { jobs: JobContents[] } }) =>
      Response.json({ warning: json.jobs[0]?.data[0]?.path })
    const client = { privacy: { check: { $post: check } } }
    const job = { data: [{ name: 'training', path: '/copy', convertedFrom }] }
    t.is(await findExposure(client as unknown as ApiClient, [{ job, variables: [] }]), judged)
  }
})
