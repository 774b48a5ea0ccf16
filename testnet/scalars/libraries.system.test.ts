/** `_swarm_scalars` with the real libraries. The right answers come from the files that they write. */
import { execFile } from 'node:child_process'
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { promisify } from 'node:util'
import ava, { type ExecutionContext } from 'ava'
import { openJobApi } from '../../node/files/job-api/_listener.ts'
import { ScalarCollector } from '../../node/files/job-api/scalars.ts'
import { findEnvironment } from '../../node/lease/environment/environment.ts'
import { buildEnvironment } from '../examples/runner/environment.ts'
import { NEEDS, test } from '../local/_stage.ts'

const SWARM = join(import.meta.dirname, '../../node/python')
const TIMEOUT_MS = 600_000

let python = ''
let packages: string[] = []
ava.before(async () => {
  if (test !== ava.serial) return
  const layer = await buildEnvironment(join(import.meta.dirname, 'requirements.txt'), undefined, undefined, true)
  python = `${(await findEnvironment())?.path}/bin/python`
  packages = globSync(`${layer}/lib/python*/site-packages`)
})

const FROM_TENSORBOARD = `
sys.modules["tensorflow"] = None
from tensorboard.backend.event_processing.plugin_event_accumulator import EventAccumulator
from tensorboard.util.tensor_util import make_ndarray
for run, _, _ in os.walk("logs"):
    reader = EventAccumulator(run, purge_orphaned_data=False).Reload()
    for tag in reader.PluginTagToContent("scalars") if "scalars" in reader.ActivePlugins() else ():
        for event in reader.Tensors(tag):
            point(run, tag, event.step, make_ndarray(event.tensor_proto).item())`

const FROM_TRAINER_STATE = `
for run in ("none", "tensorboard"):
    for row in json.load(open(f"{run}/trainer_state.json"))["log_history"]:
        for tag in row.keys() - {"step"}:
            point(run, tag, row["step"], row[tag])`

const FROM_CSV = `
for path in glob.glob("csv/*/*/metrics.csv"):
    for row in csv.DictReader(open(path)):
        for tag in row.keys() - {"step"}:
            if row[tag]:
                point(os.path.dirname(path), tag, int(row["step"]), float(row[tag]))`

/** Points with the value -7 belong to earlier runs and other ranks. */
const READER = `
import csv, glob, json, math, os, sys
def point(run, tag, step, value):
    if value != -7:
        print(json.dumps([run, tag, step, value if math.isfinite(value) else None]))`

async function compare(t: ExecutionContext, program: string, reader: string): Promise<void> {
  t.timeout(TIMEOUT_MS)
  const cwd = mkdtempSync(join(tmpdir(), 'swarm-scalars-'))
  t.teardown(() => rmSync(cwd, { recursive: true }))
  const sent: string[] = []
  const collector = new ScalarCollector(({ curves }) => {
    for (const { run, tag, steps, values } of curves)
      sent.push(...steps.map((step, at) => JSON.stringify([relative(cwd, run), tag, step, values[at]])))
  })
  t.teardown(() => collector.stop())
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(collector.route)
  const PYTHONPATH = [...packages, SWARM, `${SWARM}/_swarm_hooks/image`].join(':')
  const env = { PATH: process.env['PATH'], PYTHONPATH, PYTHONDONTWRITEBYTECODE: '1', HF_HUB_OFFLINE: '1' }
  const run = promisify(execFile)
  writeFileSync(join(cwd, 'main.py'), program)
  const inJob = { ...env, SWARM_API: url, GLOO_SOCKET_IFNAME: 'lo', OMP_NUM_THREADS: '1' }
  const { stderr } = await run(python, ['main.py'], { cwd, env: inJob, timeout: TIMEOUT_MS })
  t.notRegex(stderr, /swarm: |_swarm_scalars/)
  collector.flush()
  const { stdout } = await run(python, ['-c', READER + reader], { cwd, env, timeout: TIMEOUT_MS })
  const written = stdout.trim().split('\n')
  t.deepEqual(sent.sort(), written.map((line) => JSON.stringify(JSON.parse(line))).sort())
  t.log(`${sent.length} points`)
}

/** TensorBoard imports TensorFlow if it can, which takes long. */
const TORCH = `
import os, sys, types
sys.modules["tensorboard.compat.notf"] = types.ModuleType("notf")
import torch`

const WRITERS = `${TORCH}
import tensorboardX, torch.utils.tensorboard as board
os.environ["RANK"] = "8"
for name, library in (("torch", board), ("x", tensorboardX)):
    with library.SummaryWriter(f"logs/{name}/train") as train, library.SummaryWriter(f"logs/{name}/val") as val:
        for step in range(40):
            train.add_scalar("Loss/total µ", torch.tensor(1 / (step + 3)), step * 100)
            train.add_scalar(f"layer/{'long' * 50}/{step}", step, 2**40)
        for epoch, value in enumerate((0.1, 0, float("nan"), float("inf"))):
            val.add_scalar("Loss/total µ", value, epoch)
            val.add_scalars("both", {"a": 1.5, "b": epoch}, epoch)
        val.add_scalar("no step", 3)
        val.add_text("text", "a", 1)
        val.add_histogram("weights", torch.rand(9), 1)

def rank_main(rank):
    torch.distributed.init_process_group("gloo", f"file://{os.getcwd()}/group", rank=rank, world_size=2)
    writer = board.SummaryWriter("logs/ranks")
    writer.add_scalar("loss", -7 if rank else 0.1, 1, new_style=True)
    torch.distributed.barrier()
    torch.distributed.destroy_process_group()
    writer.add_scalar("loss", -7 if rank else 0.1, 2, new_style=True, double_precision=True)
    writer.flush()
torch.multiprocessing.start_processes(rank_main, nprocs=2, start_method="fork")`

test(`${NEEDS} torch's writer and tensorboardX, with forked ranks`, compare, WRITERS, FROM_TENSORBOARD)

const KERAS = `
import glob, os, keras, numpy, tensorflow as tf
with tf.compat.v1.Graph().as_default(), tf.compat.v1.summary.FileWriter("logs/own") as old:
    old.add_summary(tf.compat.v1.Summary(value=[{"tag": "old", "simple_value": -7}]), 1)
os.rename(*glob.glob("logs/own/*"), f"logs/own/events.out.tfevents.1.host.{os.getpid()}.0.v2")
model = keras.Sequential([keras.layers.Dense(1)])
model.compile("sgd", "mse")
x = numpy.arange(16.0).reshape(8, 2) / 16
model.fit(x, x[:, 0], epochs=3, validation_split=0.25, verbose=0, callbacks=[keras.callbacks.TensorBoard("logs")])
writer = tf.summary.create_file_writer(logdir="logs/own")
@tf.function
def log(step):
    with writer.as_default():
        tf.summary.scalar("in graph", step / 3, step)
for step in tf.range(15, dtype=tf.int64):
    log(step)`

test(`${NEEDS} Keras, and tf.summary in a graph beside an old event file`, compare, KERAS, FROM_TENSORBOARD)

const TRAINER = `${TORCH}
from transformers import Trainer, TrainingArguments
class Model(torch.nn.Linear):
    def forward(self, x, labels):
        return {"loss": (super().forward(x) - labels).square().mean()}
data = [{"x": torch.ones(2) * at, "labels": torch.ones(1)} for at in range(16)]
for to in ("none", "tensorboard"):
    args = TrainingArguments(to, report_to=to, logging_steps=1, eval_strategy="epoch", use_cpu=True)
    trainer = Trainer(Model(2, 1), args, train_dataset=data, eval_dataset=data)
    trainer.train()
    trainer.save_state()`

test(`${NEEDS} the Trainer counts once, with and without TensorBoard`, compare, TRAINER, FROM_TRAINER_STATE)

const LIGHTNING = `${TORCH}
import pickle, lightning.pytorch, pytorch_lightning
data = torch.utils.data.DataLoader(torch.arange(4.0))
for pl in (lightning.pytorch, pytorch_lightning):
    class Model(pl.LightningModule):
        def __init__(self):
            super().__init__()
            self.layer = torch.nn.Linear(1, 1)
        def training_step(self, x):
            self.log("loss", loss := self.layer(x).square().mean(), on_epoch=True)
            return loss
        def validation_step(self, x):
            self.log("val/loss", self.layer(x).mean())
        def configure_optimizers(self):
            return torch.optim.SGD(self.parameters(), 0.01)
    for more in ([], [pl.loggers.TensorBoardLogger("logs")]):
        loggers = pickle.loads(pickle.dumps([pl.loggers.CSVLogger("csv"), *more]))
        pl.Trainer(max_epochs=2, log_every_n_steps=1, logger=loggers, enable_progress_bar=False).fit(Model(), data, data)
fabric = lightning.Fabric(loggers=lightning.fabric.loggers.CSVLogger("csv"))
for value in (0.5, 0.25, 0.125):
    fabric.log("no step", value)
fabric.logger.save()`

test(`${NEEDS} Lightning counts once, with one logger and with two`, compare, LIGHTNING, FROM_CSV)
