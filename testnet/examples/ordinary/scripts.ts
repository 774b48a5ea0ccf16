/** The scripts, their commands and their expected output. */
import { fileURLToPath } from 'node:url'

export interface Script {
  /** The command line, run in the scripts directory. */
  command: string
  /** Glob patterns of the files that must be downloaded, relative to a provider's results directory. */
  comesBack: readonly string[]
  /** Text that stdout must contain. */
  says?: string
}

export const ONE_PROVIDER: Readonly<Record<string, Script>> = {
  trainer: {
    command: 'python trainer.py',
    comesBack: ['out/checkpoint-16/trainer_state.json', 'my-model/model.safetensors']
  },
  'trainer-resume': { command: 'python trainer_resume.py', comesBack: ['bert-out/checkpoint-12/model.safetensors'] },
  generate: { command: 'python generate.py', comesBack: ['tiny/tokenizer.json'], says: 'the cat' },
  lora: { command: 'python lora.py', comesBack: ['my-adapter/adapter_model.safetensors'] },
  accelerate: {
    command: 'accelerate launch accelerate_loop.py',
    comesBack: ['accelerate-out/epoch-1/model.safetensors'],
    says: '1 processes'
  },
  lightning: {
    command: 'python lightning_fit.py',
    comesBack: ['lightning_logs/version_0/checkpoints/epoch=1-step=24.ckpt', 'lightning_logs/version_0/hparams.yaml']
  },
  'lightning-last': { command: 'python lightning_last.py', comesBack: ['checkpoints/last.ckpt'] },
  'torch-loop': { command: 'python torch_loop.py', comesBack: ['model.pt'], says: 'epoch 4' },
  torchrun: { command: 'torchrun --nproc-per-node=2 ddp.py', comesBack: ['ddp.pt'], says: 'rank 1 of 2, local rank 1' },
  'dataloader-workers': { command: 'python dataloader_workers.py', comesBack: [], says: '64 images of (3, 224, 224)' },
  tensorboard: { command: 'python tensorboard_writer.py', comesBack: ['runs/*/events.out.tfevents.*'] },
  'scikit-learn': { command: 'python sklearn_joblib.py', comesBack: ['iris.joblib'] },
  pandas: { command: 'python pandas_csv.py', comesBack: ['totals.csv', 'sales.parquet', 'data/sales.csv'] },
  matplotlib: { command: 'python matplotlib_plot.py', comesBack: ['sine.png'] },
  lightgbm: { command: 'python lightgbm_model.py', comesBack: ['trees.txt'] },
  optuna: { command: 'python optuna_sqlite.py', comesBack: ['study.db'] },
  notebook: {
    command: 'jupyter nbconvert --to notebook --execute --inplace explore.ipynb',
    comesBack: ['explore.ipynb', 'described.csv']
  },
  ray: { command: 'python ray_tasks.py', comesBack: ['total.txt'], says: 'total 285 on 1 nodes' },
  pool: { command: 'python pool.py', comesBack: ['pool.txt'] },
  'log-file': { command: 'python -u log_file.py', comesBack: ['logs/train.log'] },
  'config-file': { command: 'python config_file.py', comesBack: ['outputs/*/result.txt', 'outputs/*/config.yaml'] },
  'package-below-src': { command: 'python package_below_src.py', comesBack: ['count.json'] },
  arguments: {
    command: `python arguments.py --data-dir "${fileURLToPath(new URL('scripts/data', import.meta.url))}" --lr 1e-4`,
    comesBack: ['results/names.txt'],
    says: "['sales.csv'] 0.0001"
  },
  steps: { command: 'python3 steps.py', comesBack: ['step-2/names.txt', 'last-line.txt'] },
  memmap: { command: 'python memmap.py', comesBack: ['features.dat', 'summary.npz'] },
  database: { command: 'python database.py', comesBack: ['results.db'], says: '(99, ' },
  shelf: { command: 'python shelf.py', comesBack: ['cache*', 'squares.pkl'] },
  temporary: { command: 'python temporary.py', comesBack: ['result.txt', 'latest.txt'] },
  threads: { command: 'python threads.py', comesBack: ['answers.json'] },
  shell: { command: './train.sh 3', comesBack: ['epochs/3.txt'] }
}

/** Scripts that run as one training run or one Ray cluster across two providers. Training takes half as many steps. */
export const TWO_PROVIDERS: Readonly<Record<string, Script & { flags: readonly string[] }>> = {
  trainer: {
    flags: ['--nodes', '2', '--per-node'],
    command: 'python trainer.py',
    comesBack: ['out/checkpoint-8/trainer_state.json', 'my-model/model.safetensors']
  },
  'trainer-resume': {
    flags: ['--nodes', '2', '--per-node'],
    command: 'python trainer_resume.py',
    comesBack: ['bert-out/checkpoint-6/model.safetensors']
  },
  accelerate: {
    flags: ['--nodes', '2', '--per-node'],
    command: 'accelerate launch accelerate_loop.py',
    comesBack: ['accelerate-out/epoch-1/model.safetensors'],
    says: '2 processes'
  },
  lightning: {
    flags: ['--nodes', '2', '--per-node'],
    command: 'python lightning_fit.py',
    comesBack: ['lightning_logs/version_0/checkpoints/epoch=1-step=12.ckpt'],
    says: '2 processes'
  },
  'lightning-last': {
    flags: ['--nodes', '2', '--per-node'],
    command: 'python lightning_last.py',
    comesBack: ['checkpoints/last.ckpt'],
    says: '2 processes'
  },
  torchrun: {
    flags: ['--nodes', '2', '--per-node'],
    command: 'torchrun ddp.py',
    comesBack: ['ddp.pt'],
    says: 'rank 1 of 2, local rank 0'
  },
  ray: {
    flags: ['--nodes', '2'],
    command: 'python ray_tasks.py',
    comesBack: ['total.txt'],
    says: 'total 285 on 2 nodes'
  }
}
