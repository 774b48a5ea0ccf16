import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, uptime } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../_lab.ts'
import { Sandboxes } from '../_sandboxes.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

/** Reads whatever this user can read, and prints each file that has one of the marks in it, with the number of the mark. */
const SEARCH = `
import os, sys
marks = [bytes.fromhex(word) for word in open('/sent/marks').read().split()]
found = set()
for top in ['/proc/self', '/proc/sys', '/proc', '/etc', '/sys', '/run', '/var', '/usr/local/etc', '/ray', '/tmp']:
    for folder, folders, files in os.walk(top):
        if top == '/proc' and folder != '/proc':
            continue
        folders[:] = [name for name in folders if name not in ('task', 'fd', 'map_files', 'cwd', 'root', 'ns')]
        for name in files:
            path = os.path.join(folder, name)
            if not os.path.isfile(path) or name in ('kmsg', 'kcore', 'kpagecount', 'kpageflags', 'kpagecgroup'):
                continue
            try:
                with open(path, 'rb') as file:
                    text = file.read(1 << 20)
            except OSError:
                continue
            found.update(f'{number} {path}' for number, mark in enumerate(marks) if mark in text)
print('\\n'.join(sorted(found)))
`

/** Paths of the host are part of each mount, and no file system can hide them. */
const SHOWS_PATHS = /^\/proc\/self\/(mountinfo|mounts|mountstats)$/

real(`${NEEDS} a job finds nothing that names its host, but for the paths of its own mounts`, async (t) => {
  const left = '/usr/local/etc/swarm-test-of-marks'
  const folder = `lab-of-anna-${process.pid}`
  const marks = {
    hostname: hostname(),
    bootId: readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim(),
    commandLine: readFileSync('/proc/cmdline', 'utf8').trim(),
    administrators: 'a-mark-of-the-administrator',
    folder
  }
  mkdirSync('/usr/local/etc', { recursive: true })
  writeFileSync(left, marks.administrators)
  const sandboxes = new Sandboxes('m', folder)
  t.teardown(async () => {
    await sandboxes.close()
    rmSync(left)
  })
  const known = Object.entries(marks).filter(([, text]) => text.length > 3)
  const fill = (dir: string): void =>
    writeFileSync(join(dir, 'marks'), known.map(([, text]) => Buffer.from(text).toString('hex')).join(' '))
  const { name } = await sandboxes.create({}, { fill })
  const { output } = await sandboxes.sh(name, `python3 - <<'END'\n${SEARCH}\nEND`)
  t.notRegex(output, /Error/)
  const found = output.split('\n').filter((line) => line !== '')
  const named = found.map((line) => line.split(' ')).map(([number, path = '']) => [known[Number(number)]?.[0], path])
  t.true(
    named.some(([mark]) => mark === 'folder'),
    'the search finds what is there'
  )
  t.deepEqual(
    named.filter(([mark, path = '']) => !(mark === 'folder' && SHOWS_PATHS.test(path))),
    []
  )
})

real(`${NEEDS} the time since the host's start is not told`, async (t) => {
  const sandboxes = new Sandboxes('u')
  t.teardown(async () => await sandboxes.close())
  const { name } = await sandboxes.create()
  const { output } = await sandboxes.sh(name, 'cut -d" " -f1 /proc/uptime')
  if (existsSync('/proc/self/ns/time')) t.true(Number(output) < Math.max(60, uptime() / 2), output)
})
