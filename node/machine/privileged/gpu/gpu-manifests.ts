/**
 * The manifests that the Vulkan, EGL and OpenCL loaders use to find NVIDIA's driver. Without them, programs fall back
 * to rendering on the CPU. Container images get them at the paths that NVIDIA's container toolkit uses.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { namesIn, readText } from '../host/read.ts'
import { bindArguments } from '../system-files.ts'

/** Directories that loaders search on the host, in order of preference. */
const ROOTS = ['/etc', '/usr/local/share', '/usr/share']

/** The manifest folders, each mapped to its root directory in an image. */
const FOLDERS = {
  'vulkan/icd.d': '/etc',
  'vulkan/implicit_layer.d': '/etc',
  'OpenCL/vendors': '/etc',
  'glvnd/egl_vendor.d': '/usr/share',
  'egl/egl_external_platform.d': '/usr/share'
}

/** `10_nvidia.json`, `nvidia_icd.x86_64.json`, but not `nvidia_icd.i686.json`, which is for the 32-bit libraries. */
const MANIFEST = /^(?:\d+_)?nvidia\w*(?:\.x86_64|\.aarch64)?\.(?:json|icd)$/

/** Matches the directory part of a library's path. */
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

/**
 * Manifest contents, keyed by their path in an image. Library paths are reduced to file names, because an image lacks
 * the host's folders.
 */
export function imageManifests(): Record<string, string> {
  const preferredLast = manifests().toReversed()
  return Object.fromEntries(
    preferredLast.map(({ onHost, inImage }) => [inImage, readText(onHost).replaceAll(LIBRARY_FOLDER, '')])
  )
}
