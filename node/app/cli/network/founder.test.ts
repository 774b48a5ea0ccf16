import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { readRecoveryKey } from '../../../jobs/members/recovery-key.ts'
import { idOfRecoveryKey } from '../../../network/members/keys.ts'
import { newKeyFile, upgradeKeyFile } from './founder.ts'

test("an interrupted upgrade continues with its key, and never with another network's or machine's", (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-founder-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const flags = { key: join(dir, 'lab.key') }
  const status = { network: 'lab', networkMark: '0123abcd', peer: 'anna' }
  const first = upgradeKeyFile(status, flags, {})
  first.write()
  const text = readFileSync(flags.key, 'utf8')
  const again = upgradeKeyFile(status, flags, {})
  again.write()
  t.is(idOfRecoveryKey(readRecoveryKey(again.recoveryKey)), first.id)
  for (const other of [{ networkMark: '4567cdef' }, { peer: 'ben' }])
    t.throws(() => upgradeKeyFile({ ...status, ...other }, flags, {}), { message: /exists already/ })
  t.is(readFileSync(flags.key, 'utf8'), text)

  rmSync(flags.key)
  newKeyFile('lab', flags, {}).write()
  t.throws(() => upgradeKeyFile(status, flags, {}), { message: /exists already/ })
})
