import test from 'ava'
import { driverMismatch, isAtLeast, isVersion, mismatchText, meetsMinVersion } from './nvidia.ts'

const gpus = (change = {}) => ({ models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, ...change })
/** What a person reads about a driver that does not fit. */
const textOf = (needs: object, versions: object, ...models: string[]): string | undefined => {
  const units = [{ unit: 'cpu:0', model: 'cpu' }, ...models.map((model, at) => ({ unit: `gpu:${at}`, model }))]
  const mismatch = driverMismatch(gpus(needs), versions, units)
  return mismatch && mismatchText(mismatch)
}

test('versions are compared as numbers, and missing parts count as 0', (t) => {
  for (const [newer, older] of [
    ['580.65.06', '580.9'],
    ['12.10', '12.9'],
    ['13.0', '12.10'],
    ['580', '572.83'],
    ['10.0', '8.9']
  ] as const) {
    t.true(isAtLeast(newer, older), `${newer} ≥ ${older}`)
    t.false(isAtLeast(older, newer), `${older} < ${newer}`)
  }
  t.true(isAtLeast('580', '580.0'))
  t.true(isAtLeast('580.65.06', '580.65.6'))
  t.false(isAtLeast('580', '580.1'))
})

test('only digits and dots are a version', (t) => {
  for (const text of ['580', '580.65.06', '13.0']) t.true(isVersion(text), text)
  for (const text of ['', 'N/A', '13.', 'v13', '1.2.3.4.5', '1e9', ' 13', '-1']) t.false(isVersion(text), text)
})

test('a driver that is too old is named with what is needed', (t) => {
  t.is(textOf({ minDriver: '580' }, { driver: '572.83', cuda: '12.8' }), 'needs driver 580, has 572.83')
  t.is(textOf({ minCuda: '13.0' }, { driver: '572.83', cuda: '12.8' }), 'needs a driver for CUDA 13.0, has 12.8')
  t.is(textOf({ minDriver: '580', minCuda: '13.0' }, { driver: '580.65.06', cuda: '13.0' }), undefined)
  t.is(textOf({}, {}), undefined, 'a job that asks for nothing fits everywhere')
})

test('a provider that does not say its driver fits only if the job takes it', (t) => {
  t.is(textOf({ minDriver: '580' }, { driver: '' }), 'needs driver 580, which it does not state')
  t.is(textOf({ minDriver: '580' }, {}), 'needs driver 580, which it does not state')
  t.is(textOf({ minDriver: '580', driverIfKnown: true }, {}), undefined)
  t.is(textOf({ minDriver: '580', driverIfKnown: true }, { driver: '535.1' }), 'needs driver 580, has 535.1')
  t.is(textOf({ minDriver: '580', driverIfKnown: true }, { driver: 'none' }), 'needs driver 580, has none')
})

test('a job without GPUs needs no driver', (t) => {
  t.is(driverMismatch(undefined, {}, []), undefined)
  t.true(meetsMinVersion(undefined, ''))
  t.false(meetsMinVersion('', '8.0'))
})

test('forward compatibility admits the listed branches, on data center GPUs only', (t) => {
  const needs = { minCuda: '13.0', compatDrivers: '535,570' }
  const versions = { driver: '570.172.08', cuda: '12.8' }
  for (const model of ['h100', 'a100mig', 'l40s', 't4', 'gb200']) t.is(textOf(needs, versions, model), undefined, model)
  for (const models of [['rtx4090'], ['a6000'], ['gb10'], ['h100', 'rtx3090']])
    t.is(textOf(needs, versions, ...models), 'needs a driver for CUDA 13.0, has 12.8')
  t.truthy(textOf(needs, { driver: '560.35.03', cuda: '12.6' }, 'h100'))
  t.truthy(textOf({ minCuda: '13.0' }, versions, 'h100'))
})
