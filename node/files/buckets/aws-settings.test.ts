import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../data/_sets.ts'
import { readAwsSettings } from './aws-settings.ts'

const CONFIG = `[default]
region = eu-west-1
[profile ann.lab] # a comment
services = local
s3 =
  addressing_style = virtual
region = garage
[services local]
s3 =
  endpoint_url = http://127.0.0.1:1/
sqs =
  endpoint_url = http://127.0.0.1:2
[profile helper]
credential_process = echo '{"AccessKeyId": "h", "SecretAccessKey": "s", "SessionToken": "t"}'
[profile broken]
credential_process = false
`

test('variables come before profiles, and a wrong profile is not replaced by the default', async (t) => {
  const HOME = await scratch(t)
  const read = async (env = {}) => await readAwsSettings({ HOME, ...env })
  t.like(await read(), { endpoint: '', region: 'us-east-1', keys: undefined })
  await mkdir(join(HOME, '.aws'))
  await writeFile(join(HOME, '.aws/config'), CONFIG)
  await writeFile(
    join(HOME, '.aws/credentials'),
    '[ann.lab]\r\naws_access_key_id=a\r\nAWS_SECRET_ACCESS_KEY = b#;"=\r\n'
  )
  t.like(await read(), { region: 'eu-west-1', keys: undefined })
  t.like(await read({ AWS_PROFILE: 'ann.lab' }), {
    endpoint: 'http://127.0.0.1:1',
    region: 'garage',
    addressing: 'virtual',
    keys: { accessKeyId: 'a', secretAccessKey: 'b#;"=' }
  })
  const variables = { AWS_ACCESS_KEY_ID: 'x', AWS_SECRET_ACCESS_KEY: 'y', AWS_ENDPOINT_URL: 'http://127.0.0.1:3' }
  t.like(await read({ AWS_PROFILE: 'ann.lab', ...variables }), {
    endpoint: 'http://127.0.0.1:3',
    keys: { accessKeyId: 'x' }
  })
  t.like(await read({ AWS_PROFILE: 'helper' }), { keys: { accessKeyId: 'h', sessionToken: 't' } })
  await t.throwsAsync(read({ AWS_PROFILE: 'broken' }), { message: /credential_process returned no keys/ })
  await t.throwsAsync(read({ AWS_PROFILE: 'typo' }), { message: /'typo' does not exist/ })
  await t.throwsAsync(read({ AWS_ACCESS_KEY_ID: 'x' }), { message: /set both/ })
  await t.throwsAsync(read({ AWS_ENDPOINT_URL: '127.0.0.1:1' }), { message: /must be a URL/ })
})
