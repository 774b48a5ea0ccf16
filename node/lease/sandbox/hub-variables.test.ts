import test from 'ava'
import { unlessImageHasHub, withHub } from './hub-variables.ts'

test('a job gets the hub unless it has internet access or its own endpoint', (t) => {
  const own = { HF_ENDPOINT: 'http://127.0.0.1:9000' }
  t.is(unlessImageHasHub(withHub({}, false), {})['HF_ENDPOINT'], 'http://127.0.0.1:20080/hub')
  t.deepEqual(withHub({ HF_TOKEN: 'mine' }, true), { HF_TOKEN: 'mine' })
  t.deepEqual(withHub(own, false), own)
  t.deepEqual(unlessImageHasHub(withHub({ A: '1' }, false), own), { A: '1' })
})
