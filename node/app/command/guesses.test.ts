import test from 'ava'
import { withoutSynonym } from './guesses.ts'

for (const [typed, meant = typed] of [
  ['kill train --no-wait', 'cancel train --no-wait'],
  ['kill list', 'cancel list'],
  ['jobs', 'ps'],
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
    t.deepEqual(withoutSynonym(typed.split(' ')), meant.split(' '))
  })
}
