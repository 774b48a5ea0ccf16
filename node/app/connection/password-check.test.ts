import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { utimes } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { SETTLE_MS, createSettledCheck, stampOf } from '../../files/archive/pack-cache.ts'
import { checkForPasswords } from './password-check.ts'

const HARMLESS = 'url = "https://example.org/anna/s3cr3tvalue"'
const SECRET = 'url = "https://anna:s3cr3tvalue@example.org"'
const hasStamps = createSettledCheck(Infinity)(tmpdir(), statSync(tmpdir()))
const check = hasStamps ? test : test.skip

check(
  `a later command reads only changed files, also if size and mtime are as before${hasStamps ? '' : ' [needs a local Linux file system]'}`,
  async (t) => {
    const home = mkdtempSync(join(tmpdir(), 'swarm-passwords-'))
    t.teardown(() => rmSync(home, { recursive: true }))
    const dir = join(home, 'project')
    const entries = join(home, '.cache/swarm/password-checks')
    const file = join(dir, 'settings.toml')
    const options = { env: { HOME: home }, nowAt: Date.now() + 2 * SETTLE_MS }
    mkdirSync(dir)
    writeFileSync(file, HARMLESS)
    await utimes(file, 1000, 1000)
    const before = stampOf(statSync(file))
    t.deepEqual(await checkForPasswords(dir, [], options), [])

    writeFileSync(file, SECRET)
    // The clock of file times ticks only every few milliseconds.
    do await utimes(file, 1000, 1000)
    while (stampOf(statSync(file)) === before)
    const entry = join(entries, readdirSync(entries)[0] ?? '')
    const remembered = readFileSync(entry, 'utf8')
    t.regex(String(await checkForPasswords(dir, [], options)), /settings\.toml/)

    // A file that is remembered as it is now is not read.
    writeFileSync(entry, remembered.replace(before, stampOf(statSync(file))))
    t.deepEqual(await checkForPasswords(dir, [], options), [])
    writeFileSync(entry, '{ damaged')
    t.regex(String(await checkForPasswords(dir, [], options)), /settings\.toml/)
  }
)
