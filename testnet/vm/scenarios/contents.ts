/**
 * Tests a job's inputs and dependencies: datasets, Python packages, a container image and Debian packages. The test
 * servers are in _servers-main.ts.
 */
import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { IMAGE } from '../addresses.ts'
import type { Scenario } from '../scenario.ts'
import { assertSucceeded } from '../shell.ts'

export const datasets: Scenario = {
  name: 'datasets',
  shows: 'a dataset arrives whole, /work is an overlay, and the result comes back',
  async run(site) {
    const bytes = randomBytes(20_000_000)
    const flags = ['--data', `set=${site.host.folderWith({ part: bytes })}`]
    const command = ['sh', '-ec', 'sha256sum < "$SWARM_DATA/set/part" > sum; stat -fc "work is %T" /work']
    const result = await site.submit({ flags, command, files: { 'notes.txt': 'uploaded' } })
    assert.match(assertSucceeded('swarm run', result).stdout, /work is overlay/)
    const sum = readFileSync(join(result.output, 'guest', 'sum'), 'utf8')
    assert.equal(sum, `${createHash('sha256').update(bytes).digest('hex')}  -\n`)
  }
}

const PRINT_VERSIONS_SCRIPT = `
import greeter, greeted
from importlib.metadata import version
print('versions', version('greeter'), version('greeted'))
`

export const requirements: Scenario = {
  name: 'requirements',
  shows: "a package and its dependency are installed from the owner's index",
  async run(site) {
    const files = { 'requirements.txt': 'greeter\n', 'main.py': PRINT_VERSIONS_SCRIPT }
    assert.match(await site.run({ files }), /versions 1\.2 3\.4$/m)
  }
}

export const image: Scenario = {
  name: 'image',
  shows: 'a job runs in an image from docker-registry, with its entry point and its Python',
  async run(site) {
    const files = { 'main.py': "import os; print(os.environ['FLAVOUR'], open('/etc/greeting').read())" }
    const stdout = await site.run({ flags: ['--image', IMAGE], files, command: ['python3', 'main.py'] })
    assert.match(stdout, /entered\n.*plain hello from the registry/)
  }
}

export const apt: Scenario = {
  name: 'apt',
  shows: '`--apt` gives a job a package and its dependency, and changes nothing outside it',
  async run(site) {
    assert.match(await site.run({ flags: ['--apt', 'greet'], command: ['greet'] }), /good morning, world/)
    await site.guest.run('test ! -e /usr/bin/greet')
  }
}
