/**
 * Maps commonly missing programs and libraries to their Debian packages. Debian's complete file index would be 40 MB.
 */

/** The programs in each package, for those not named after their package. */
const PROGRAMS_BY_PACKAGE: Readonly<Record<string, string>> = Object.freeze({
  aria2: 'aria2c',
  ffmpeg: 'ffmpeg ffprobe ffplay',
  // Unlike `gcc` alone, it also installs the headers.
  'g++': 'g++ gcc cc c++',
  ghostscript: 'gs',
  graphviz: 'dot neato',
  imagemagick: 'convert identify mogrify montage',
  'libimage-exiftool-perl': 'exiftool',
  'ninja-build': 'ninja',
  'poppler-utils': 'pdftotext pdftoppm pdfinfo',
  'protobuf-compiler': 'protoc',
  sox: 'sox soxi',
  'tesseract-ocr': 'tesseract',
  xvfb: 'Xvfb xvfb-run'
})
const SAME_NAME_PROGRAMS = `bc bwa cmake curl espeak-ng flac gdb gfortran git git-lfs htop jq lame less make mediainfo pandoc parallel
patchelf rsync samtools strace swig tmux tree unzip wget zip`

/** Libraries whose package name follows from their name and version: `libGL.so.1` is in `libgl1`. */
const LIBRARIES = `libEGL.so.1 libGL.so.1 libSM.so.6 libXext.so.6 libXrender.so.1 libaio.so.1 libcairo.so.2
libespeak-ng.so.1 libgomp.so.1 libnuma.so.1 libportaudio.so.2 libsndfile.so.1`
const PACKAGE_BY_IRREGULAR_LIBRARY: Readonly<Record<string, string>> = Object.freeze({
  'libOSMesa.so.8': 'libosmesa6',
  'libglib-2.0.so.0': 'libglib2.0-0',
  'libgthread-2.0.so.0': 'libglib2.0-0',
  'libpango-1.0.so.0': 'libpango-1.0-0'
})

const PACKAGE_BY_FILE: ReadonlyMap<string, string> = new Map([
  ...LIBRARIES.split(/\s+/).map((name) => [name, name.toLowerCase().replace('.so.', '')] as const),
  ...Object.entries(PACKAGE_BY_IRREGULAR_LIBRARY),
  ...SAME_NAME_PROGRAMS.split(/\s+/).map((name) => [name, name] as const),
  ...Object.entries(PROGRAMS_BY_PACKAGE).flatMap(([name, programs]) =>
    programs.split(' ').map((program) => [program, name] as const)
  )
])

/** The package that provides a program or a library, such as `libGL.so.1`. Undefined if unknown. */
export function packageWith(file: string): string | undefined {
  return PACKAGE_BY_FILE.get(file)
}
