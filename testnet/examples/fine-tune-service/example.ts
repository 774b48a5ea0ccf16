import { execa } from 'execa'
import { join } from 'node:path'
import { findPython } from '../../../node/lease/environment/python.ts'
import { responseJson } from '../../../node/app/http/client.ts'
import { TRAINING_PROGRAM_DIR } from '../../../node/workloads/fine-tuning/training.ts'
import type { Example } from '../runner/definition.ts'
import { buildEnvironment } from '../runner/environment.ts'

/**
 * Fine-tunes a chat model through the OpenAI API while it is being served, then queries the base and the tuned model.
 */
export const example: Example = {
  about: 'A tiny chat model is fine-tuned through OpenAI’s API on one provider while it is served on another',
  network: { providers: 2 },
  withoutRay: true,
  prepare: async ({ folder, say, signal }) => {
    const { executable } = await findPython()
    const { stdout } = await execa(executable, [join(folder, 'make_model.py')], { cancelSignal: signal })
    say(stdout)
    await buildEnvironment(join(TRAINING_PROGRAM_DIR, 'requirements.txt'), say, signal, true)
  },
  steps: [
    { name: 'serve', args: ['serve', 'service.yaml'] },
    {
      name: 'tune',
      program: 'python',
      args: ['tune.py'],
      env: async ({ client }) => {
        const { address, key } = await responseJson(client.services.$get())
        return { OPENAI_BASE_URL: address, OPENAI_API_KEY: key }
      },
      check: ({ stdout }, expect) => {
        const [baseAnswer = '', tunedAnswer = ''] = stdout.split('\n').filter((line) => line.includes(' answers '))
        expect('the base model does not answer like a pirate', !baseAnswer.includes('Arr!'), baseAnswer)
        expect(
          'the fine-tuned model answers like a pirate',
          /^ft:tiny:pirate:\w+ answers 'Arr/.test(tunedAnswer),
          tunedAnswer
        )
      }
    },
    { name: 'stop', args: ['serve', 'stop', 'tiny'] }
  ]
}
