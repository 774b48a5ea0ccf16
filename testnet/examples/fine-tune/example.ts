import { statSync } from 'node:fs'
import { join } from 'node:path'
import type { Example } from '../runner/definition.ts'

interface Result {
  loss_before: number
  loss_after: number
  base_parameters: number
  adapter_parameters: number
  adapter_bytes: number
  base_unchanged: boolean
}

/** Fine-tunes a model with LoRA on one of two providers, from a job file. */
export const example: Example = {
  about: 'A small transformer is fine-tuned with LoRA on a provider; only the adapter is downloaded',
  network: { providers: 2 },
  steps: [
    {
      name: 'train',
      // Use fewer steps than the job file, whose settings take a minute on two cores and show nothing more.
      args: ['run', 'job.yaml', '--env', 'BASE_STEPS=100', '--env', 'STEPS=50'],
      check: ({ json, find, output }, expect) => {
        const { loss_before: before, loss_after: after, ...rest } = json('result.json') as Result
        expect('the loss on unseen questions fell to less than half', after < before / 2, `from ${before} to ${after}`)
        expect('the base model is unchanged', rest.base_unchanged)
        const [adapter = ''] = find('adapter.pt')
        const bytes = adapter === '' ? 0 : statSync(join(output, adapter)).size
        expect('the adapter was downloaded', bytes > 0 && bytes === rest.adapter_bytes, `${bytes} bytes`)
        const share = rest.adapter_parameters / rest.base_parameters
        expect('it is a tenth of the base model', share < 0.1, `${(100 * share).toFixed(1)} %`)
        expect('no other weights were downloaded', find('*.pt').length === 1)
      }
    }
  ]
}
