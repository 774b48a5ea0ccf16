import test from 'ava'
import { allowedIndex, forbiddenIndex, isIndex, isIndexEntry } from './indexes.ts'

const CU130 = 'https://download.pytorch.org/whl/cu130'

test('by default a job may choose among the indexes of PyTorch, and no other address', (t) => {
  for (const url of [CU130, `${CU130}/`, 'https://download.pytorch.org/whl/cpu'])
    t.is(allowedIndex(['pytorch'], url), url)
  for (const url of [
    'http://download.pytorch.org/whl/cu130',
    'https://download.pytorch.org/whl/cu130/torch',
    'https://download.pytorch.org/whl/../evil',
    'https://download.pytorch.org.example/whl/cu130',
    'https://pypi.example/simple'
  ])
    t.is(allowedIndex(['pytorch'], url), undefined, url)
  t.is(allowedIndex([], CU130), undefined)
})

test('an owner can allow single addresses, and name mirrors', (t) => {
  const own = 'http://127.0.0.1:8000/simple'
  t.is(allowedIndex([own], `${own}/`), `${own}/`)
  t.is(allowedIndex([`https://pypi.example/simple=${own}`], 'https://pypi.example/simple'), own)
  t.is(allowedIndex([`pytorch=${own}`], CU130), `${own}/cu130`)
})

test('an address has no credentials, no query and no second word', (t) => {
  t.true(isIndex(CU130))
  for (const text of [
    'https://u:p@h/x',
    'https://h/x?y=1',
    'https://h/x --pre',
    'file:///x',
    'https://h/$X',
    'pytorch',
    ''
  ])
    t.false(isIndex(text), text)
  for (const text of ['pytorch', CU130, `pytorch=${CU130}`, `${CU130}=${CU130}`]) t.true(isIndexEntry(text), text)
  for (const text of ['torch', 'pytorch=', 'pytorch=a=b', 'https://h/ x']) t.false(isIndexEntry(text), text)
})

test('a provider says which index it does not allow', (t) => {
  const needs = { index: CU130, extraIndexes: ['https://pypi.example/simple'] }
  t.like(forbiddenIndex(needs, ['pytorch']), { field: 'index', asked: 'https://pypi.example/simple', have: 'pytorch' })
  t.is(forbiddenIndex({}, []), undefined)
})
