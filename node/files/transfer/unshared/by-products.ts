/** Recognizes files that each member is meant to have for itself, such as its logs. */

/** A directory of logs often holds the checkpoints too. */
const DATA = /\.(pt|pth|ckpt|distcp|safetensors|bin|npy|npz|pkl|parquet|arrow|h5)$|(^|\/)checkpoint/i
const LOG_DIRECTORY = /(^|[/_-])(logs?|log_?dir|tensorboard|ray_results)\//i

const BY_PRODUCTS = [
  // Such as .hydra, .neptune and .aim.
  /(^|\/)\./,
  /(^|\/)(wandb|swanlog|mlruns|dvclive|torchelastic_\w+|torchinductor_\w+|torch_compile_debug|[^/]+\.egg-info)\//,
  /\.tfevents\.|\.log([._-][\w.-]*)?$|\.(err|stdout|stderr|lock|pid|pyc|o|so)$/i,
  /(^|[/_.-])(logs?|stdout|stderr)([_.-]?(rank|node|worker|gpu|\d))*(\.(txt|jsonl?|csv))?$/i,
  /(^|\/)(log[_.-][^/]*\.txt|(slurm|nohup|[^/]*(rank|node|worker))[^/]*\.out|hparams\.yaml|mlflow\.db)$/i,
  /\.(trace\.json(\.gz)?|xplane\.pb|nsys-rep|ncu-rep|prof)$/,
  // Swarm's own notes.
  /^swarm-[a-z-]+\.txt$/
]

export function isByProduct(path: string): boolean {
  return BY_PRODUCTS.some((pattern) => pattern.test(path)) || (LOG_DIRECTORY.test(path) && !DATA.test(path))
}
