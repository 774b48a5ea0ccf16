import test from 'ava'
import { versionLine } from '../../core/installation.ts'
import type { ApiClient } from '../http/client.ts'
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
