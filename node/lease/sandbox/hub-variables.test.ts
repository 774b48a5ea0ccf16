import test from 'ava'
import { unlessImageHasHub, withHub } from './hub-variables.ts'

test('a job gets the hub unless it has internet access or its own endpoint', (t) => {
  const own = { HF_ENDPOINT: 'http://127.0.0.1:9000' }
  t.is(unlessImageHasHub(withHub({}, false), {})['HF_ENDPOINT'], 'http://127.0.0.1:20080/hub')
  t.deepEqual(withHub({ HF_TOKEN: 'mine' }, true), { HF_TOKEN: 'mine' })
  t.deepEqual(withHub(own, false), own)
  t.deepEqual(unlessImageHasHub(withHub({ A: '1' }, false), own), { A: '1', USE_HUB_KERNELS: '0' })
})

test('transformers downloads no kernels through the hub, unless the job asks for them', (t) => {
  t.is(withHub({}, false)['USE_HUB_KERNELS'], '0')
  t.is(withHub({ USE_HUB_KERNELS: '1' }, false)['USE_HUB_KERNELS'], '1')
})
