import test from 'ava'
import { expandSynonym, wrongCommandError } from './guesses.ts'

for (const [typed, meant = typed] of [
  ['kill train --no-wait', 'cancel train --no-wait'],
  ['kill list', 'cancel list'],
  ['jobs', 'ps'],
  ['queue --json'],
  ['--on lab queue'],
  ['queue --all'],
  ['queue frames'],
  ['nodes', 'machines'],
  ['map status frames', 'map show frames'],
  ['jobs list --all', 'ps --all'],
  ['job cancel train', 'job stop train'],
  ['friend --data-dir ls list --json', 'friends --data-dir ls --json'],
  ['--on kill provider list --gpus 1', '--on kill providers --gpus 1'],
  ['help kill', 'help cancel'],
  ['help --all', '--help --all'],
  ['run kill'],
  ['run -- friend list'],
  ['logs jobs'],
  ['job list'],
  ['stop train'],
  ['constructor'],
  ['--json']
] as Array<[string, string?]>) {
  test(`swarm ${typed} is swarm ${meant}`, (t) => {
    t.deepEqual(expandSynonym(typed.split(' ')), meant.split(' '))
  })
}

test('a command about the node that is given a job points to the command for jobs', (t) => {
  t.regex(wrongCommandError('swarm stop', ['train'])?.hint ?? '', /swarm cancel train /)
  t.regex(wrongCommandError('swarm status', ['train'])?.hint ?? '', /swarm job show train$/)
  t.is(wrongCommandError('swarm doctor', ['train']), undefined)
})
