import test from 'ava'
import { decodeFields, encodeFields, withVolumes } from './private-fields.ts'

test('fields have the wire format of 0.4.0', (t) => {
  const fields = {
    setup: { script: 'make', inputs: ['Makefile', 'src/*'] },
    volumes: [{ name: 'cache', path: 'out' }],
    conda: { specs: ['numpy'], pip: [], variables: {}, replaced: [], usesRay: false, isRequired: true },
    project: { version: '' },
    marksStderr: true
  }
  const wire = {
    SWARM_SETUP: 'make',
    SWARM_SETUP_INPUTS: 'Makefile\nsrc/*',
    SWARM_VOLUMES: '[{"name":"cache","path":"out"}]',
    SWARM_CONDA: '{"specs":["numpy"],"pip":[],"variables":{},"replaced":[],"usesRay":false,"isRequired":true}',
    SWARM_INSTALL_PROJECT: '',
    SWARM_MARK_STDERR: '1'
  }
  t.deepEqual(encodeFields(fields), wire)
  t.deepEqual({ ...decodeFields(wire) }, fields)
  t.deepEqual(encodeFields({ volumes: [], marksStderr: false }), {})
})

test('an invalid field leaves the others readable', (t) => {
  const fields = decodeFields({ SWARM_VOLUMES: '[{"name":"../x","path":"x"}]', SWARM_CONDA: '{', SWARM_SETUP: 'make' })
  t.throws(() => fields.volumes, { any: true })
  t.is(fields.conda, undefined)
  t.deepEqual(fields.setup, { script: 'make', inputs: [] })
})

test("a user's variable cannot request a volume", (t) => {
  t.deepEqual(withVolumes({ A: '1', SWARM_VOLUMES: '[{"name":"cache","path":"out"}]' }, []), { A: '1' })
})
