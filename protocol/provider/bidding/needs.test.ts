import test from 'ava'
import { NO_REQUIREMENTS } from '../../messages/messages.ts'
import { SETTINGS } from '../_fixtures.ts'
import { needsProblem } from './offer.ts'

test('a provider refuses a job that needs a newer driver, or an index that its owner does not allow', (t) => {
  const gpu = { unit: 'GPU-1', model: 'a100', vramMib: 40_960, memoryGb: 40, claimed: false, cpus: 4, memoryMib: 8000 }
  const versions = { ...SETTINGS.versions, driver: '572.83', cuda: '12.8' }
  const own = { ...SETTINGS, units: [gpu], versions, builds: true, indexes: ['pytorch'] }
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
  const needs = { ...NO_REQUIREMENTS, termMs: 1, gpus, requirements: 'a'.repeat(64) }
  t.is(needsProblem(own, needs), undefined)
  t.like(needsProblem(own, { ...needs, gpus: { ...gpus, minDriver: '580' } }), { code: 'driver', have: '572.83' })
  t.is(needsProblem(own, { ...needs, index: 'https://download.pytorch.org/whl/cu126' }), undefined)
  t.like(needsProblem(own, { ...needs, extraIndexes: ['https://pypi.example/simple'] }), {
    code: 'environment',
    asked: 'https://pypi.example/simple'
  })
})

test('a provider that lets nobody into jobs refuses only sessions of swarm dev', (t) => {
  const own = { ...SETTINGS, versions: { ...SETTINGS.versions, features: ['dev'] } }
  const needs = { ...NO_REQUIREMENTS, termMs: 1, features: ['dev'] }
  t.is(needsProblem(own, needs), undefined)
  t.like(needsProblem({ ...own, attach: false }, needs), { code: 'feature', have: '--no-attach' })
  t.is(needsProblem({ ...own, attach: false }, { ...needs, features: [] }), undefined)
})
