/**
 * The files by which the loaders of Vulkan, EGL and OpenCL find NVIDIA's driver. Without them, programs fall back to rendering on
 * the CPU. Images get them at the places where NVIDIA's container toolkit puts them.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { namesIn, readText } from '../host/read.ts'
import { bindArguments } from '../system-files.ts'

/** Where loaders look on the host, the preferred place first. */
const ROOTS = ['/etc', '/usr/local/share', '/usr/share']

/** The folders with manifests, and below which root an image has each. */
const FOLDERS = {
  'vulkan/icd.d': '/etc',
  'vulkan/implicit_layer.d': '/etc',
  'OpenCL/vendors': '/etc',
  'glvnd/egl_vendor.d': '/usr/share',
  'egl/egl_external_platform.d': '/usr/share'
}

/** `10_nvidia.json`, `nvidia_icd.x86_64.json`, but not `nvidia_icd.i686.json`, which is for the 32-bit libraries. */
const MANIFEST = /^(?:\d+_)?nvidia\w*(?:\.x86_64|\.aarch64)?\.(?:json|icd)$/

/** The folder in front of a library's name. */
const LIBRARY_FOLDER = /\/[^"\s]*\/(?=lib[^"\s/]+\.so)/g

function manifests(): Array<{ onHost: string; inImage: string }> {
  return Object.entries(FOLDERS).flatMap(([folder, imageRoot]) =>
    ROOTS.flatMap((root) =>
      namesIn(join(root, folder))
        .filter((name) => MANIFEST.test(name) && existsSync(join(root, folder, name)))
        .map((name) => ({ onHost: join(root, folder, name), inImage: join(imageRoot, folder, name) }))
    )
  )
}

/** Arguments of bwrap for the manifests in /etc. A sandbox sees those in /usr anyway. */
export function manifestArguments(): string[] {
  return bindArguments(
    '--ro-bind',
    manifests().map(({ onHost }) => onHost)
  )
}

/** The manifests' texts by their paths in an image. They name libraries without the host's folders, which an image lacks. */
export function imageManifests(): Record<string, string> {
  const preferredLast = manifests().toReversed()
  return Object.fromEntries(
    preferredLast.map(({ onHost, inImage }) => [inImage, readText(onHost).replaceAll(LIBRARY_FOLDER, '')])
  )
}
