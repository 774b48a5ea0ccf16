/** `swarm network new`, also after an interruption. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { chooseNetwork, knownNetwork, saveNetworkSecret } from '../../../core/networks/networks.ts'
import { isCredentialPath } from '../../../files/archive/credentials.ts'
import { readRecoveryKey } from '../../../jobs/members/recovery-key.ts'
import { idOfRecoveryKey } from '../../../network/members/keys.ts'
import { machine } from './_machine.ts'
import { newKeyFile, type RecoveryKeyFile } from './founder.ts'

type Step = (anna: ReturnType<typeof machine>, key: RecoveryKeyFile) => unknown

const saveId: Step = ({ dataDir }, { id }) => saveNetworkSecret(dataDir, 'lab', { id, credential: {}, addresses: [] })
const createFile: Step = (_, { file }) => writeFileSync(file, '')
const writeKey: Step = (_, { write }) => write()
const choose: Step = ({ dataDir }) => chooseNetwork(dataDir, 'lab')
const startNode: Step = async ({ run }) => await run('start', '--detach')
const found: Step = async ({ json }) => await json('network', 'new', 'lab')
const stopNode: Step = async ({ run }) => await run('stop')

const INTERRUPTIONS: Record<string, Step[]> = {
  'it has saved the ID': [saveId],
  'it has created the key file': [saveId, createFile],
  'it has written the key': [saveId, writeKey],
  'it has chosen the network for a running node': [startNode, saveId, writeKey, choose],
  'the node has started': [saveId, writeKey, choose, startNode],
  'the node has saved only the charter': [saveId, writeKey, found, stopNode, saveId],
  'the node has finished': [saveId, writeKey, found]
}

for (const [moment, steps] of Object.entries(INTERRUPTIONS))
  test.serial(`a founding can be repeated if it is killed when ${moment}`, async (t) => {
    const anna = machine(t, 'anna')
    const key = newKeyFile('lab', {}, anna.env)
    for (const step of steps) await step(anna, key)
    const { id } = await anna.json('network', 'new', 'lab')
    t.is(id === key.id, steps.includes(writeKey))
    t.is(idOfRecoveryKey(readRecoveryKey(readFileSync(key.file, 'utf8'))), id)
    t.like(await anna.json('network'), { others: [], membership: { id, name: 'anna', isAdmin: true } })
    t.is(knownNetwork(anna.dataDir, 'lab')?.credential, undefined)
  })

test.serial('a node whose founding was interrupted says how to finish it', async (t) => {
  const anna = machine(t, 'anna')
  saveId(anna, newKeyFile('lab', {}, anna.env))
  t.regex((await anna.run('join', 'lab')).stderr, /to finish creating it: swarm network new lab\n/)
})

test.serial('a network in use is not founded again, and its key is neither reused nor replaced', async (t) => {
  const anna = machine(t, 'anna')
  const { keyFile } = await anna.json('network', 'new', 'lab')
  t.true(isCredentialPath(keyFile), 'a job that runs in the home leaves it out')
  const key = readFileSync(keyFile, 'utf8')
  renameSync(keyFile, `${keyFile}.moved`)
  t.regex((await anna.run('network', 'new', 'lab')).stderr, /already knows a private network named lab/)
  renameSync(`${keyFile}.moved`, keyFile)
  await anna.json('network', 'invite', 'ben')
  t.regex((await anna.run('network', 'new', 'lab')).stderr, /already knows a private network named lab/)
  t.regex((await machine(t, 'ben').run('network', 'new', 'lab', '--key', keyFile)).stderr, /exists already/)
  t.is(readFileSync(keyFile, 'utf8'), key)
})

test.serial('a founding that is refused changes nothing', async (t) => {
  const { run, json, dir } = machine(t, 'anna')
  const refusals: Array<[string[], RegExp]> = [
    [['--key', join(dir, 'missing', 'lab.key')], /cannot be written to .*\(ENOENT\)/],
    [['--key', dir], /exists already/],
    [['--shared-secret', '--name', 'anna'], /cannot be used with/]
  ]
  for (const [flags, message] of refusals) {
    const { code, stderr } = await run('network', 'new', 'lab', ...flags)
    t.is(code, 2, stderr)
    t.regex(stderr, message)
  }
  t.like(await json('network'), { network: 'swarm', running: false, others: [] })
  t.false(existsSync(join(dir, 'swarm-lab-recovery.key')))
})

test.serial('--shared-secret says that its invitation never expires', async (t) => {
  const { stdout, stderr } = await machine(t, 'anna').run('network', 'new', 'lab', '--shared-secret')
  t.regex(stdout, /^swarm:\/\/join\/lab#/)
  t.regex(stderr, /it never expires/)
})
