import test from 'ava'
import { withHost } from './commands.ts'

test('suggested commands name the host, unless they are for the owner of a provider', (t) => {
  t.is(withHost('`swarm ps`, `swarm peers`', 'lab'), '`swarm --on lab ps`, `ssh lab swarm peers`')
  const forOwner = 'ask its owner to run `swarm doctor --gpu`'
  t.is(withHost(forOwner, 'lab'), forOwner)
})
