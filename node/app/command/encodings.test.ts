/** Each reader of users' files gives the same result in every encoding, or refuses the file and says why. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test from 'ava'
import { readConfigFile } from '../../core/config/file.ts'
import { installableProject } from '../../lease/environment/project/installable.ts'
import { readBatchRequests, checkInput } from '../../workloads/batches/input.ts'
import { checkExamples } from '../../workloads/fine-tuning/data/prepare.ts'
import { PieceList } from '../../workloads/maps/inputs/piece-list.ts'
import { findSources } from '../../workloads/maps/inputs/sources.ts'
import { readPassphrase } from '../cli/backup/passphrase.ts'
import { readFileFields } from '../submit/earlier-variables.ts'
import { readEnvironment } from '../submit/job/environment.ts'
import { convert } from '../submit/task-files/convert.ts'
import { toolOf } from '../submit/task-files/detect.ts'
import { processOutput } from '../terminal/output.ts'

const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le')
const ENCODINGS: Record<string, (text: string) => Buffer> = {
  'UTF-8 with a mark': (text) => Buffer.from(`\uFEFF${text}`),
  'UTF-16LE': utf16,
  'UTF-16BE': (text) => utf16(text).swap16(),
  'UTF-32': (text) => utf16(`\0${text.replaceAll(/./gs, '$&\0')}`),
  'UTF-16 without a mark': (text) => Buffer.from(text, 'utf16le'),
  'Latin-1': (text) => Buffer.from(text, 'latin1')
}

function check(
  name: string,
  text: string,
  read: (file: string) => unknown,
  expected: unknown,
  refused = ['UTF-32', 'UTF-16 without a mark', 'Latin-1']
): void {
  test(`${name} in each encoding`, async (t) => {
    const file = join(mkdtempSync(join(tmpdir(), 'swarm-encodings-')), name)
    t.teardown(() => rmSync(dirname(file), { recursive: true }))
    for (const [encoding, encode] of Object.entries(ENCODINGS)) {
      writeFileSync(file, encode(text))
      const result = await Promise.resolve(file).then(read).catch(String)
      if (refused.includes(encoding))
        t.regex(JSON.stringify(result), /is not UTF-8 text|starts with a byte-order mark/, encoding)
      else t.deepEqual(result, expected, encoding)
    }
  })
}

const variables = (file: string): unknown => readFileFields(file, {}, {}).env?.['CITY']
check('job.yaml', 'command: ls\nenv: {CITY: Zürich}\n', variables, 'Zürich')
check('skypilot.yaml', 'run: ls\nenvs: {CITY: Zürich}\n', variables, 'Zürich')
check('dstack.yaml', 'type: task\ncommands: [ls]\nenv: {CITY: Zürich}\n', variables, 'Zürich')
check('job.env', 'CITY=Zürich\r\n', (file) => readEnvironment([], [file], {})['CITY'], 'Zürich')
check('config.json', '{"name": "Zürich"}', readConfigFile, { name: 'Zürich' })
check('passphrase', 'Zürich, Bern\r\n', (file) => readPassphrase(processOutput(false).err, file, true), 'Zürich, Bern')
check(
  'pyproject.toml',
  '[build-system]\nrequires = []\n[project]\nname = "a"\n',
  (file) => installableProject(dirname(file)),
  { project: {} },
  ['UTF-32', 'UTF-16 without a mark']
)
check(
  'train.sh',
  '#!/bin/bash\n#SBATCH -N 1\necho Zürich\n',
  (file) =>
    toolOf(file) === 'Slurm' && convert('Slurm', file, { flags: {}, args: [], variables: {}, own: {} }).refusals,
  [],
  Object.keys(ENCODINGS)
)
check(
  'examples.jsonl',
  '{"prompt": "Where?", "completion": "Zürich"}\r\n',
  async (path) => (await checkExamples({ path, name: path })).longestBytes,
  Buffer.byteLength('{"prompt":"Where?","completion":"Zürich"}\n')
)

// Longer than a chunk of the stream.
const BODY = JSON.stringify({ model: 'm', input: 'Zürich 😀'.repeat(40_000) })
check(
  'batch.jsonl',
  `{"custom_id":"ü","method":"POST","url":"/v1/embeddings","body":${BODY}}\r\n`,
  async (file) => {
    const input = await checkInput(file, '/v1/embeddings', () => undefined)
    return 'errors' in input
      ? input
      : await Array.fromAsync(readBatchRequests(file), ({ customId, body }) => [customId, String(body) === BODY])
  },
  [['ü', true]]
)
check(
  'items.txt',
  'one\ntwo\n',
  async (file) => {
    const list = await PieceList.of(await findSources([file], { from: dirname(file), chunk: 1 }))
    return String((await list.read(1).finally(() => list.close())).text)
  },
  'two\n',
  ['UTF-32', 'UTF-16 without a mark']
)
