/** Which models `engine/lora_merge.py` can merge an adapter into. */
import { type KnownModel, objectIn } from '../../files/models/known-model.ts'

/** The files of weights that it copies. Empty if the model is quantized, or has another format. */
export function mergeableFiles(model: KnownModel): KnownModel['files'] {
  if (objectIn(model, 'config.json')['quantization_config'] instanceof Object) return []
  return safetensorsFiles(model)
}

/** The weights in transformers' own layout. */
export function safetensorsFiles(model: KnownModel): KnownModel['files'] {
  return model.files.filter(({ path }) => /^model[^/]*\.safetensors$/.test(path))
}
