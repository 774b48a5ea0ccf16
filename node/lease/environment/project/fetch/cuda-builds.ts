/** Recognizes the packages that are built for NVIDIA's GPUs. */

const CPU_TORCH = /^torch\s*==\S+\+cpu\b|^-.*\/whl\/cpu\b/m
/** On Linux, PyPI's torch is a CUDA build. */
const TORCH = /^(torch(vision|audio)?|(pytorch[-_])?lightning|accelerate|peft|trl|timm|ultralytics)(?![\w.-])/im
const OTHER_BUILDS =
  /^(vllm|cupy|tensorflow[-_]gpu|onnxruntime[-_]gpu|nvidia[-_]cu[\w-]*|[\w.-]+[-_]cu(da)?\d+x?)(?![\w.-])|^[\w.-]+\[[^\]\n]*cuda/im

export function hasCpuTorch(requirements: string): boolean {
  return CPU_TORCH.test(requirements)
}

export function installsCuda(requirements: string): boolean {
  return OTHER_BUILDS.test(requirements) || (TORCH.test(requirements) && !hasCpuTorch(requirements))
}
