import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { SCRIPTS_FOLDER } from './builder.ts'

/** The scripts need the image's bash and GNU's stat. */
const onLinux = process.platform === 'linux' ? test : test.skip

/** What the line prints for a file with this text. Undefined if it fails. */
function parse(line: string, text: string | Buffer): string | undefined {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-operator-'))
  try {
    writeFileSync(join(folder, 'file'), text)
    const args = ['-c', `. "$0"; ${line}`, join(SCRIPTS_FOLDER, 'operator-input.sh')]
    const { status, stdout } = spawnSync('bash', args, { cwd: folder, encoding: 'utf8', timeout: 30_000 })
    return status === 0 ? stdout.trim() : undefined
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const NETWORK = 'read_network file && echo $address $gateway $dns $mac'

onLinux('[needs Linux] a static network is read, also with the line ends of Windows', (t) => {
  const text = 'address=10.0.0.2/24\r\n\r\ngateway=10.0.0.1\r\ndns=10.0.0.3\r\ndns=10.0.0.4\r\nmac=52:54:00:AB:00:01'
  t.is(parse(NETWORK, text), '10.0.0.2/24 10.0.0.1 10.0.0.3 10.0.0.4 52:54:00:ab:00:01')
})

onLinux('[needs Linux] any other line refuses the whole network file', (t) => {
  const lines = [
    'SWARM_SANDBOX=process',
    'address=10.0.0.2',
    'address=10.0.0.256/24',
    'address=10.0.0.2/33',
    'address=10.0.0.2/8/24',
    'gateway=$(echo 10.0.0.1)',
    'gateway=10.0.0.1 dev lo',
    'dns=example.com',
    'mac=*',
    '\n'.repeat(2000)
  ]
  for (const line of lines) t.is(parse(NETWORK, `address=10.0.0.2/24\n${line}\n`), undefined, line)
  t.is(parse(NETWORK, 'gateway=10.0.0.1\n'), undefined)
})

onLinux('[needs Linux] a token file has a token and nothing else', (t) => {
  t.is(parse('is_token file', 'swarm-token-3xYz\r\n'), '')
  for (const encoding of ['utf8', 'utf16le'] as const)
    t.is(parse('is_token file', Buffer.from('\ufeffswarm-token-3xYz \r\n', encoding)), '', encoding)
  for (const text of ['', 'swarm-token-', 'swarm-token-3xYz --allow everyone', 'swarm-token-3xYz\nSWARM_ALLOW=*\n'])
    t.is(parse('is_token file', text), undefined, text)
})
