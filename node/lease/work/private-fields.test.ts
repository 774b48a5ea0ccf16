import test from 'ava'
import { decodeFields, encodeFields, withVolumes } from './private-fields.ts'

test('fields keep the format in which queued jobs store them', (t) => {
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
  t.deepEqual(
    { ...decodeFields(wire) },
    {
      ...fields,
      aliases: undefined,
      backup: undefined,
      localMounts: undefined,
      needsNamedPaths: false,
      declared: undefined,
      pathVariables: [],
      placed: [],
      stdin: undefined,
      zoneRule: undefined,
      login: undefined,
      displacedFrom: undefined,
      libraryVariables: {},
      subdir: '',
      shared: []
    }
  )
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

test('declarations that do not fit into a variable are reported, and invalid ones count as a difference', (t) => {
  const sent = (requirements: string[]) =>
    decodeFields(encodeFields({ declared: { files: [{ from: 'a', requirements }] } }))
  t.deepEqual(sent(['six']).declared, { files: [{ from: 'a', requirements: ['six'] }] })
  t.regex(String(sent(Array(20_000).fill('six')).declared?.notes), /could not be checked/)
  t.regex(String(decodeFields({ SWARM_DECLARED: '{' }).declared?.known), /could not be checked/)
})
