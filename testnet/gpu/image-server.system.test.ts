/** The model server for images, with a tiny Stable Diffusion: on the CUDA mock against its run on the CPU. */
import { join } from 'node:path'
import ava from 'ava'
import { HELPERS } from '../sync/_scripts.ts'
import { Ranks } from '../sync/ranks.ts'
import { buildMockCuda, whyNoMockCuda } from './cuda/mock.ts'

const ENGINE = join(import.meta.dirname, '../../node/app/cli/serve/engine')

const missing = await whyNoMockCuda()
const test = missing ? ava.serial.skip : ava.serial

const SCRIPT = `${HELPERS}
import asyncio, base64, io, diffusers, PIL.Image, transformers
from model_servers import fields, pictures
torch.manual_seed(0)
small = {"block_out_channels": [8], "norm_num_groups": 2, "layers_per_block": 1}
blocks = {"down_block_types": ["CrossAttnDownBlock2D"], "up_block_types": ["CrossAttnUpBlock2D"]}
text = transformers.CLIPTextConfig(hidden_size=8, intermediate_size=8, num_hidden_layers=1, num_attention_heads=1)
vocabulary = {"<|startoftext|>": 0, "<|endoftext|>": 1, "a</w>": 2}
diffusers.StableDiffusionPipeline(
    diffusers.AutoencoderKL(**small),
    transformers.CLIPTextModel(text),
    transformers.CLIPTokenizer(vocab=vocabulary, merges=[], model_max_length=8),
    diffusers.UNet2DConditionModel(16, cross_attention_dim=8, attention_head_dim=2, **small, **blocks),
    diffusers.DDIMScheduler(), None, None, requires_safety_checker=False,
).save_pretrained("model")
# A seed can give other noise in bfloat16.
randn = torch.randn
torch.randn = lambda *args, dtype=None, **named: randn(*args, **named).to(dtype)
def serve(_, routes):
    answer = routes["/v1/images/generations"]
    [image] = asyncio.run(answer(fields.Fields({"prompt": "a", "seed": 1})))["data"]
    pixels = PIL.Image.open(io.BytesIO(base64.b64decode(image["b64_json"]))).tobytes()
    result({"device": answer.__self__.pipeline.device.type, "pixels": list(pixels)})
pictures.serve, sys.argv = serve, ["pictures", "tiny", "--steps", "2"]
pictures.main()
`

test(`[${missing || 'CUDA mock'}] an image generated on a GPU is that of the CPU`, async (t) => {
  const { python, site, packages } = await buildMockCuda(join(ENGINE, 'model_servers/pictures.txt'))
  using lab = new Ranks(python, [site, ENGINE, ...packages], [])
  const run = { mode: 'ddp', nodes: 1, script: SCRIPT, env: { SWARM_DATA: '.' } } as const
  const [cpu, gpu] = await Promise.all(
    [0, 1].map(async (gpus) => (await lab.results<{ device: string; pixels: number[] }>({ ...run, gpus }))[0]!)
  )
  t.deepEqual([cpu!.device, gpu!.device], ['cpu', 'cuda'])
  t.true(new Set(cpu!.pixels).size > 100)
  const errors = cpu!.pixels.map((value, at) => Math.abs(value - gpu!.pixels[at]!))
  t.true(Math.max(...errors) <= 16, `a pixel differs by ${Math.max(...errors)} of 255`)
})
