/**
 * Fuzz targets for user input: command-line values and files. Each target has seed inputs (`samples`), and may list
 * tokens to insert (`words`) and the errors that it is allowed to throw (`refuses`).
 */
import { parseClaimedGpus, parseGpuRequest, GpuGrammarError } from '../../protocol/fit/gpu-grammar.ts'
import { UsageError } from '../../node/app/command/errors.ts'
import { commandWords } from '../../node/app/submit/command-words.ts'
import { memoryMib, readAs, time } from '../../node/app/submit/job/values.ts'
import { ConfigError } from '../../node/core/config/errors.ts'
import { parseSetting } from '../../node/core/config/setting.ts'
import { CONFIG_KEYS } from '../../node/core/config/table.ts'
import { EnvFileError, parseEnvFile } from '../../node/core/disk/env-file.ts'
import { LayerError } from '../../node/lease/environment/errors.ts'
import { explainPip } from '../../node/lease/environment/packages/explain.ts'
import { pipProblem } from '../../node/lease/environment/packages/pip-problem.ts'
import { parseLock, parseRequirements } from '../../node/lease/environment/packages/requirements.ts'
import { parseAmdStatic } from '../../node/machine/gpu/amd.ts'
import { parseGpuRows } from '../../node/machine/gpu/nvidia-rows.ts'
import { parseMigIds } from '../../node/machine/gpu/mig.ts'
import { decodeText, TextFileError } from '../../node/core/disk/text-file.ts'
import { readDistribution } from '../../testnet/experiment/fields.ts'
import { readColumns } from '../../testnet/experiment/job-trace/columns.ts'
import { readSchedule, ScheduleError } from '../../testnet/sim/churn/schedule-file.ts'
import { readTrace, TraceError } from '../../testnet/sim/churn/trace.ts'
import { InteropError, readInteropScript } from '../../testnet/sim/interop/script.ts'
import type { Parser } from './fuzz.ts'
import { MAX_REQUIREMENTS_BYTES } from '../../protocol/provider/demands.ts'
import { JOB_FIELDS } from '../../node/jobs/fields/table.ts'

/** User files have no size limit. This size is enough to expose quadratic run time. */
const FILE_BYTES = 64 * 1024
const FLAG_BYTES = 4096
/** A higher time limit for the parsers of `swarm-testnet sim`, which serves no requests while it reads its files. */
const SIM_PARSER_MAX_MS = 2_000
const HASH = `--hash=sha256:${'a'.repeat(64)}`

const textParser = (parse: (text: string) => unknown) => (input: Buffer) => parse(input.toString())

export const TEXT_PARSERS: readonly Parser[] = [
  {
    name: 'gpu-grammar',
    samples: ['A100:40GB..80GB:2', 'RTX 4090,L4', '24GB..', '..48gb:3'],
    words: ['A100', ':', ',', '..', '40GB', '2', 'NVIDIA ', '-'],
    maxBytes: FLAG_BYTES,
    parse: textParser(parseGpuRequest),
    refuses: [GpuGrammarError]
  },
  {
    name: 'claimed-gpus',
    samples: ['A100:80GB:2', 'H100:80GB:8', 'RTX4090:24GB'],
    words: ['A100', ':', ',', '..', '40GB', '2'],
    maxBytes: FLAG_BYTES,
    parse: textParser(parseClaimedGpus),
    refuses: [GpuGrammarError]
  },
  {
    name: 'flag-values',
    samples: ['90s', '1.5h', '16GB', '512MiB', '0.25'],
    words: ['s', 'm', 'h', 'GB', 'MiB', '.', ','],
    maxBytes: FLAG_BYTES,
    parse: textParser((value) => {
      const price = (flag: string, text: string): number => readAs(JOB_FIELDS.maxPrice.kind, flag, text)
      for (const read of [time, memoryMib, price]) {
        try {
          read('--flag', value)
        } catch (error) {
          if (!(error instanceof UsageError)) throw error
        }
      }
    })
  },
  {
    name: 'settings',
    samples: [
      'offer=true',
      'listen=/ip4/0.0.0.0/tcp/4001',
      'name=amber-otter',
      'meshPorts=20000-20100',
      'retentionMs=24h',
      'claimGpus=A100:80GB:2',
      'cpus=12'
    ],
    words: [
      ...CONFIG_KEYS.map((key) => `${key}=`),
      '/ip4/',
      '127.0.0.1',
      '/tcp/',
      '/dnsaddr/',
      '/p2p/',
      ',',
      '-',
      '~',
      '/ip6/::1',
      '%'
    ],
    maxBytes: FLAG_BYTES,
    parse: textParser((line) => {
      const [name = '', value] = line.split('=', 2)
      const key = CONFIG_KEYS.find((each) => each === name)
      if (key !== undefined) parseSetting(key, value, key)
    }),
    refuses: [ConfigError]
  },
  {
    name: 'command-words',
    samples: ['python train.py --lr 0.1', `bash -c 'a "b" c'`, 'python -c "print(1)"'],
    words: ["'", '"', ' ', '|', '&&', '$(', 'a'],
    maxBytes: FILE_BYTES,
    parse: textParser((command) => commandWords(command, 'job.yaml:1: command')),
    refuses: [UsageError]
  },
  {
    name: 'text-file',
    samples: ['name: Zürich\n', Buffer.from('\uFEFFname: Zürich\n', 'utf16le'), Buffer.from('Müller\n', 'latin1')],
    words: ['\uFEFF', '€', '\n'],
    maxBytes: FILE_BYTES,
    parse: (input) => decodeText(input, 'x'),
    refuses: [TextFileError]
  },
  {
    name: 'env-file',
    samples: [
      '# x\nA=1\nexport B="two\nlines" # y\n',
      'C=\'{"a": 1}\'\nD=x#y\r\n',
      'E="\\"a\\""\nF="C:\\x\\"\n',
      'G=`a`\nH'
    ],
    words: ['"', "'", '`', '=', '#', '\\', 'export ', 'A', ' ', '\r\n'],
    maxBytes: FILE_BYTES,
    parse: textParser((file) => parseEnvFile(file, 'x')),
    refuses: [EnvFileError]
  },
  {
    name: 'requirements',
    samples: [
      `torch[a,b]>=2,<3 ; python_version > "3.10"\nnumpy==2.4.6 \\\n  ${HASH}\n`,
      '-c x==1\n# swarm: lines of b.txt\ny'
    ],
    words: ['==', '>=', ',', '[', ']', ';', '\\\n', HASH, '-c ', '-r ', '#', '(', ')', 'a', ' '],
    maxBytes: MAX_REQUIREMENTS_BYTES,
    parse: textParser(parseRequirements),
    refuses: [LayerError]
  },
  {
    name: 'lock',
    samples: [`a==1 ${HASH}\nb==2 ; python_version > "3" ${HASH}\n`],
    words: ['==', ' ', '\n', ';', HASH],
    maxBytes: MAX_REQUIREMENTS_BYTES,
    parse: textParser(parseLock),
    refuses: [LayerError]
  },
  {
    name: 'pip-output',
    samples: [
      'ERROR: Cannot install a because these package versions have conflicting dependencies.\n\nThe conflict is caused by:\n    The user requested a\n    The user requested (constraint) a==1\n\n',
      'ERROR: Could not find a version that satisfies the requirement a (from b) (from versions: 1, 2)\nERROR: No matching distribution found for a',
      'ERROR: THESE PACKAGES DO NOT MATCH THE HASHES\n    a==1 from http://x\n'
    ],
    words: ['(from versions: ', ')', 'The user requested ', '(constraint) ', 'No space left on device', 'a==1', '://'],
    maxBytes: FILE_BYTES,
    parse: textParser((output) => explainPip(pipProblem(output), parseRequirements('a==1\nb\n-c a<2')))
  },
  {
    name: 'nvidia-smi',
    samples: [
      '0, GPU-5f0c, NVIDIA A100-SXM4-80GB, 81920, 570.1, 00000000:07:00.0, 0, Enabled, 8.0, P0\n',
      'Unable to determine the device handle for GPU0000:C2:00.0: Unknown Error\nWARNING: infoROM is corrupted at gpu 0000:07:00.0\n',
      '<gpu id="0"><uuid>GPU-1</uuid><mig_device><index>0</index></mig_device></gpu>'
    ],
    words: [',', '\n', '<gpu>', '</gpu>', '<mig_device>', '</mig_device>', '[N/A]'],
    maxBytes: FILE_BYTES,
    parse: textParser((output) => [parseGpuRows(output), parseMigIds(output)])
  },
  {
    name: 'amd-smi',
    samples: [
      '{"gpu_data": [{"gpu": 0, "asic": {"market_name": "AMD Instinct MI300X", "target_graphics_version": "gfx942"}, "bus": {"bdf": "0000:83:00.0"}, "vram": {"size": {"value": 196592, "unit": "MB"}}}]}',
      'WARNING: low-power state\n[{"gpu": 0, "asic": {"market_name": "AMD Radeon RX 7900 XTX"}, "vram": {"size": "24560 MB"}}]\n'
    ],
    words: ['"gpu_data"', '"asic"', '"N/A"', '[', ']', '{', '}', 'null', '\n'],
    maxBytes: FILE_BYTES,
    parse: textParser((output) => parseAmdStatic(output))
  },
  {
    name: 'trace',
    samples: [
      'node,start,end\na,0,100\nb,50,160\na,150,\n',
      '"","node","start","end"\n"1","a",0,100\n',
      'node;start;duration_min\na;2026-01-03 10:00;1,5\n',
      '1\t0\ta\t0\tn\t1\t100\t110\t0\n3\t0\ta\t0\tn\t0\t110\t115\t0\n',
      '{"metadata": {"gap_seconds": 5}, "data": [1, 2, 0]}'
    ],
    words: [
      ',',
      ';',
      '\t',
      '"',
      '\n',
      '0',
      '100',
      'a',
      'node',
      'start',
      'end',
      'state',
      '#',
      '2026-01-03T10:00:00Z',
      'NA'
    ],
    maxBytes: FILE_BYTES,
    parse: textParser((file) => readTrace('x', file)),
    maxMs: SIM_PARSER_MAX_MS,
    refuses: [TraceError]
  },
  {
    name: 'schedule',
    samples: [
      '{"format":"swarm-churn/1","nodes":2,"durationMs":1000,"online":[0]}\n{"t":5,"node":1,"event":"up","identity":0}\n{"t":9,"node":0,"event":"hang"}\n'
    ],
    words: ['{', '}', '"t":', '"node":', '"event":', '"up"', 'null', '[', ']', ','],
    maxBytes: FILE_BYTES,
    parse: textParser((file) => readSchedule('x', file)),
    maxMs: SIM_PARSER_MAX_MS,
    refuses: [ScheduleError]
  },
  {
    name: 'job trace',
    samples: ['0\n1.5\n90\n', 'job;time\na;0\nb;1,5\n', '2026-01-03 10:00:00\n'],
    words: ['\n', ';', 'time', '5', '#', '"'],
    maxBytes: FILE_BYTES,
    parse: textParser((file) => readColumns('x', file, {})),
    maxMs: SIM_PARSER_MAX_MS,
    refuses: [UsageError]
  },
  {
    name: 'distribution',
    samples: ['weibull(0.608, 3.66h)', 'exponential(4h)', 'lognormal(1h, 2)', 'hyperexponential(0.5, 1h, 2h)'],
    words: ['(', ')', ',', 'h', 'pareto', '0'],
    maxBytes: FLAG_BYTES,
    parse: textParser(readDistribution)
  },
  {
    name: 'interop-script',
    samples: [
      JSON.stringify({
        script: [
          { type: 'initGossipSub', gossipSubParams: { D: 8, HeartbeatInterval: 700_000_000 } },
          { type: 'ifNodeIDEquals', nodeID: 1, instruction: { type: 'connect', connectTo: [0] } },
          { type: 'subscribeToTopic', topicID: 'a' },
          { type: 'waitUntil', elapsedSeconds: 5 },
          { type: 'publish', topicID: 'a', messageID: 1, messageSizeBytes: 100 }
        ]
      })
    ],
    words: ['"nodeID":', '"type":', '{', '}', '[', ']', 'null', '9'],
    maxBytes: FILE_BYTES,
    parse: textParser((file) => readInteropScript(file)),
    maxMs: SIM_PARSER_MAX_MS,
    refuses: [InteropError]
  }
]
