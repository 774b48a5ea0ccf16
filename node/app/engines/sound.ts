/** Speech-to-text with Whisper models, and text-to-speech with Piper and Kokoro voices. */
import { UsageError } from '../command/errors.ts'
import { configOf, type Engine, refuseGpus, type ServeRequest } from './engine.ts'
import { hasFile, modelServer, withFiles } from './model-server.ts'

/** Piper has one such config file per voice. */
const PIPER_VOICE_CONFIG = /\.onnx\.json$/
/** More voices than this probably means the whole 10 GB collection. */
const MAX_VOICES = 20

/** faster-whisper on CPUs. On GPUs, vLLM handles Whisper models, except those already converted for faster-whisper. */
export const TRANSCRIPTION: Engine = {
  fits: (request) =>
    isFasterWhisperFormat(request) ||
    (request.flags.gpus === undefined && configOf(request)['model_type'] === 'whisper'),
  service: (request) => {
    if (isFasterWhisperFormat(request)) refuseGpus(request, 'files for faster-whisper')
    // Some repositories also have a higher-precision copy of the weights.
    const deduplicated = hasFile(request, 'model.safetensors')
      ? withFiles(request, '*.json,model.safetensors')
      : request
    return modelServer(deduplicated, {
      program: 'transcription',
      requirements: 'transcription.txt',
      besideGb: 0.8,
      // Memory as a multiple of the model's size. A model that must be converted first needs memory for a second copy.
      times: isFasterWhisperFormat(request) ? 1 : 2
    })
  }
}

export const SPEECH: Engine = {
  fits: (request) => hasFile(request, PIPER_VOICE_CONFIG) || isKokoro(request),
  service: (request) => {
    refuseGpus(request, 'ONNX files')
    const selected = isKokoro(request)
      ? withFiles(request, 'onnx/model.onnx,voices/,tokenizer.json,config.json')
      : request
    const voices = (selected.model?.files ?? [])
      .filter(({ path }) => PIPER_VOICE_CONFIG.test(path))
      .map(({ path }) => path)
    const [first = request.model?.paths.find((path) => PIPER_VOICE_CONFIG.test(path)) ?? ''] = voices
    if (!isKokoro(request) && (voices.length === 0 || voices.length > MAX_VOICES))
      throw new UsageError(
        voices.length === 0
          ? `${request.address} contains no voice: each voice also needs its .onnx.json file`
          : `${request.repository} has ${voices.length} voices`,
        `specify a directory with some of them, such as hf:${request.repository}/${first.replace(/[^/]+$/, '')}`
      )
    return modelServer(selected, { program: 'speech', requirements: 'speech.txt', besideGb: 0.5, times: 2 })
  }
}

function isKokoro(request: ServeRequest): boolean {
  return configOf(request)['model_type'] === 'style_text_to_speech_2'
}

function isFasterWhisperFormat(request: ServeRequest): boolean {
  return hasFile(request, 'model.bin') && 'suppress_ids_begin' in configOf(request)
}
