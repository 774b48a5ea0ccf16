/** `--sync` with the Transformers Trainer, TRL with PEFT, Lightning and Accelerate. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { allEqual, HELPERS, near, suite } from './_scripts.ts'
import { resultsOf } from './ranks.ts'

const { test, close } = suite(['trl.trainer.sft_trainer', 'transformers.models.llama.modeling_llama', 'lightning'])
ava.after.always(close)

const COMMON = `${HELPERS}
import itertools, transformers
from torch.optim.optimizer import register_optimizer_step_post_hook
steps = itertools.count(1)
register_optimizer_step_post_hook(lambda *_: die() if next(steps) == 12 and os.environ["RANK"] == os.environ.get("DIES") else None)
torch.manual_seed(0)
net = transformers.LlamaForCausalLM(transformers.LlamaConfig(
    vocab_size=32, hidden_size=32, intermediate_size=32, num_hidden_layers=1, num_attention_heads=2))
texts = (torch.randint(32, (192, 1)) + torch.arange(8)) % 32
loss = lambda model, batch: model(input_ids=batch, labels=batch).loss
before = loss(net, texts).item()
loader = torch.utils.data.DataLoader(texts, 4, shuffle=True)
settings = dict(num_train_epochs=2, per_device_train_batch_size=4, learning_rate=3e-3, logging_steps=5, save_steps=20,
    use_cpu=True, bf16=False, report_to="none", disable_tqdm=True)
`
const SCRIPTS = {
  Trainer: `
rows = [{"input_ids": each, "labels": each} for each in texts]
transformers.Trainer(net, transformers.TrainingArguments("out", **settings), train_dataset=rows).train()`,
  'TRL with PEFT': `
import datasets, peft, tokenizers, trl
words = tokenizers.Tokenizer(tokenizers.models.WordLevel({str(each): each for each in range(32)}, "0"))
trl.SFTTrainer(net, trl.SFTConfig("out", **settings), train_dataset=datasets.Dataset.from_dict({"input_ids": texts.tolist()}),
    processing_class=transformers.PreTrainedTokenizerFast(tokenizer_object=words, eos_token="0"),
    peft_config=peft.LoraConfig(target_modules="all-linear", task_type="CAUSAL_LM")).train()`,
  Lightning: `
import lightning
class Model(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.net = net
    def training_step(self, batch): return loss(net, batch)
    def validation_step(self, batch): self.log("loss", loss(net, batch), sync_dist=True)
    def configure_optimizers(self): return torch.optim.AdamW(net.parameters(), 3e-3)
best = lightning.pytorch.callbacks.ModelCheckpoint(monitor="loss")
lightning.Trainer(max_epochs=2, enable_progress_bar=False, limit_val_batches=2, callbacks=[best]).fit(Model(), loader, loader)`,
  Accelerate: `
import accelerate
accelerator = accelerate.Accelerator()
model, optimizer, loader = accelerator.prepare(net, torch.optim.AdamW(net.parameters(), 3e-3), loader)
for batch in itertools.chain(loader, loader):
    optimizer.zero_grad()
    accelerator.backward(loss(model, batch))
    optimizer.step()
accelerator.end_training()`
}

for (const [library, body] of Object.entries(SCRIPTS)) {
  const script = `${COMMON}${body}\nresult({"weights": digest(net.parameters()), "gain": before - loss(net, texts).item()})`

  test(`${library} learns as with DDP in both modes, and ends with the same weights on all ranks`, async (t, lab) => {
    const [plain] = await lab.results<{ gain: number }>({ mode: 'ddp', script })
    for (const mode of ['compressed', 'local'] as const) {
      const { ranks } = lab.start({ mode, script, env: { SWARM_SYNC_STEPS: '5' } })
      const results = await resultsOf<{ gain: number }>(ranks)
      t.regex(ranks[0]!.log, new RegExp(`swarm: --sync ${mode}: `))
      allEqual(t, results)
      near(t, results[0]?.gain, plain!.gain, mode === 'local' ? 0.3 : 0.03)
    }
  })

  test(`${library} finishes without rank 0`, async (t, lab) => {
    const { ranks } = lab.start({ mode: 'local', script, nodes: 3, env: { DIES: '0', SWARM_SYNC_MIN_NODES: '2' } })
    allEqual(t, await resultsOf(ranks.slice(1)))
    t.true(existsSync(join(ranks[1]!.dir, 'swarm-weights.pt')))
  })
}
