/** Speech to text with Whisper's models, and text to speech with the voices of Piper and Kokoro. */
import { UsageError } from '../command/errors.ts'
import { configOf, type Engine, refuseGpus, type Wanted } from './engine.ts'
import { hasFile, modelServer, withFiles } from './model-server.ts'

/** Piper has a file like this for each voice. */
const PIPER = /\.onnx\.json$/
/** More voices than this probably means the whole 10 GB collection. */
const MAX_VOICES = 20

/** faster-whisper on CPUs. vLLM does this on GPUs, except for models that were converted for faster-whisper. */
export const TRANSCRIPTION: Engine = {
  fits: (wanted) =>
    isConverted(wanted) || (wanted.flags.gpus === undefined && configOf(wanted)['model_type'] === 'whisper'),
  service: (wanted) => {
    if (isConverted(wanted)) refuseGpus(wanted, 'files for faster-whisper')
    // Some repositories also have a higher-precision copy of the weights.
    const single = hasFile(wanted, 'model.safetensors') ? withFiles(wanted, '*.json,model.safetensors') : wanted
    return modelServer(single, {
      program: 'transcription',
      requirements: 'transcription.txt',
      besideGb: 0.8,
      // Converting the model first needs memory for a second copy.
      times: isConverted(wanted) ? 1 : 2
    })
  }
}

export const SPEECH: Engine = {
  fits: (wanted) => hasFile(wanted, PIPER) || isKokoro(wanted),
  service: (wanted) => {
    refuseGpus(wanted, 'ONNX files')
    const chosen = isKokoro(wanted) ? withFiles(wanted, 'onnx/model.onnx,voices/,tokenizer.json,config.json') : wanted
    const voices = (chosen.model?.files ?? []).filter(({ path }) => PIPER.test(path)).map(({ path }) => path)
    const [first = wanted.model?.paths.find((path) => PIPER.test(path)) ?? ''] = voices
    if (!isKokoro(wanted) && (voices.length === 0 || voices.length > MAX_VOICES))
      throw new UsageError(
        voices.length === 0
          ? `${wanted.address} contains no voice: each voice also needs its .onnx.json file`
          : `${wanted.repository} has ${voices.length} voices`,
        `specify a directory with some of them, such as hf:${wanted.repository}/${first.replace(/[^/]+$/, '')}`
      )
    return modelServer(chosen, { program: 'speech', requirements: 'speech.txt', besideGb: 0.5, times: 2 })
  }
}

function isKokoro(wanted: Wanted): boolean {
  return configOf(wanted)['model_type'] === 'style_text_to_speech_2'
}

function isConverted(wanted: Wanted): boolean {
  return hasFile(wanted, 'model.bin') && 'suppress_ids_begin' in configOf(wanted)
}
