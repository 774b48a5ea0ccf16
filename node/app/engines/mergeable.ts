/** Determines which models `engine/lora_merge.py` can merge an adapter into. */
import { type KnownModel, modelConfigIn } from '../../files/models/known-model.ts'

/** The weight files that the merge copies. Empty if the model is quantized or not in safetensors format. */
export function mergeableFiles(model: KnownModel): KnownModel['files'] {
  if (modelConfigIn(model, 'config.json')['quantization_config'] instanceof Object) return []
  return safetensorsFiles(model)
}

/** The weight files in the standard transformers layout. */
export function safetensorsFiles(model: KnownModel): KnownModel['files'] {
  return model.files.filter(({ path }) => /^model[^/]*\.safetensors$/.test(path))
}
