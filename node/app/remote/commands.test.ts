import test from 'ava'
import { planNotes, type PlanRow } from '../job-text/plan.ts'
import { runsOnHost, withHost } from './commands.ts'

test('suggested commands name the host, unless they are for the owner of a provider', (t) => {
  t.is(withHost('`swarm ps`, `swarm peers`', 'lab'), '`swarm --on lab ps`, `ssh lab swarm peers`')
  const forOwner = 'ask its owner to run `swarm doctor --gpu`'
  t.is(withHost(forOwner, 'lab'), forOwner)
})

test('a plan says that the job depends on the host, not on the laptop', (t) => {
  const member = {
    name: 'anna',
    role: 'member',
    units: ['cpu'],
    priceMicroPerGpuHour: 1,
    versions: { dataFiles: 'whole' }
  }
  const payment = { currency: 'USD' }
  for (const terms of [
    { survivesAbsenceMs: 600_000 },
    { payment },
    { payment, advanceMs: 600_000, maxUnsignedMs: 1 }
  ]) {
    const plan = planNotes({}, [{ ...member, ...terms } as PlanRow], true).join('\n')
    t.regex(plan, /this machine/)
    t.is(withHost(plan, 'lab').match(/.*this machine.*/g), null)
  }
  const aboutFiles = 'sending tools from this machine with the job'
  t.is(withHost(aboutFiles, 'lab'), aboutFiles)
})

test('SWARM_ON applies to services, but not to the subcommands about this machine', (t) => {
  for (const command of ['serve', 'serve stop', 'serve key add']) t.true(runsOnHost(command, 'lab', false), command)
  for (const command of ['serve join', 'serve leave', 'serve schema']) {
    t.false(runsOnHost(command, 'lab', false), command)
    t.throws(() => runsOnHost(command, 'lab', true), { message: /does not apply/ })
  }
  t.is(withHost('swarm serve show a, swarm serve join b', 'lab'), 'swarm --on lab serve show a, swarm serve join b')
})
