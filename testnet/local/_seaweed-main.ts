/**
 * A process with an S3 server for tests: `node _seaweed-main.ts FOLDER CONFIG`. The bucket `lab` has the folder's files.
 * It writes an AWS profile to CONFIG, and then prints a line.
 */
import { writeFileSync } from 'node:fs'
import { KEYS, startSeaweed } from '../../node/files/buckets/_seaweed.ts'

const [folder = '', config = ''] = process.argv.slice(2)
const { login, rclone, stop } = await startSeaweed()
process.once('SIGTERM', () => void stop())
await rclone(['copy', folder, 's3:lab'])
writeFileSync(
  config,
  `[default]
endpoint_url = ${login.endpoint}
aws_access_key_id = ${KEYS.accessKeyId}
aws_secret_access_key = ${KEYS.secretAccessKey}
`
)
console.log('ready')
