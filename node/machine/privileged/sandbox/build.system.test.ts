import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { jobName, ownerName, tempFolder, unavailableReason } from '../_lab.ts'
import { run } from '../host/command.ts'

const reason = await unavailableReason()
const it = reason === '' ? test : test.skip
const NEEDS = `[needs root, cgroups, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

/**
 * A program that runs a build, which prints the name servers that it sees. Arguments: owner, name of the build, a
 * folder.
 */
const BUILD = `
import { createPrivileged } from ${JSON.stringify(new URL('../privileged.ts', import.meta.url).href)}
const [owner, name, folder] = process.argv.slice(1)
const privileged = createPrivileged({ owner, stateDir: folder + '/state' })
const child = await privileged.build({
  name,
  limits: { memoryMib: 64, cpus: 1, pids: 16, shmMib: 1, tmpMib: 0 },
  readOnly: [],
  folder: folder + '/build',
  argv: ['/bin/cat', '/etc/resolv.conf'],
  env: {},
  logFile: folder + '/log'
})
child.stdout.pipe(process.stdout)
await child.exited
await privileged.destroy(name)
`

it(`${NEEDS} a build has the host's name servers, even if /etc/resolv.conf is a link to a file outside of /etc`, async (t) => {
  const { path, remove } = tempFolder()
  t.teardown(remove)
  const etc = join(path, 'etc')
  const elsewhere = join(path, 'resolvconf')
  for (const folder of [etc, elsewhere, join(path, 'build')]) mkdirSync(folder)
  writeFileSync(join(elsewhere, 'resolv.conf'), 'nameserver 192.0.2.1\n')
  symlinkSync(join(elsewhere, 'resolv.conf'), join(etc, 'resolv.conf'))
  const withEtc = ['unshare', '--mount', 'sh', '-c', 'mount --bind "$0" /etc && exec "$@"', etc] as const
  const build = [process.execPath, '--input-type=module', '-e', BUILD, ownerName(), jobName(), path]
  t.is(await run([...withEtc, ...build]), 'nameserver 192.0.2.1\n')
})
