"""Runs in a sandbox like that of a job, and tries what frameworks need of NVIDIA's driver besides kernels.

The argument names one of `PROBES`. As in `units.py`, a line on stdout names each call before it begins, and the last
line has the result. Symbols, types and constants are those of cuda.h and nvml.h, which agree in CUDA 12.9 and 13.5.
"""

import ctypes
import itertools
import json
import os
import sys
from ctypes import byref, c_char_p, c_int, c_size_t, c_uint, c_uint64, c_void_p

CUDA_ERROR_NOT_SUPPORTED = 801
CU_DEVICE_ATTRIBUTE_IPC_EVENT_SUPPORTED = 125
CU_IPC_HANDLE_SIZE = 64
CU_IPC_MEM_LAZY_ENABLE_PEER_ACCESS = 1
CU_MEM_ATTACH_GLOBAL = 1
NVML_P2P_CAPS_INDEX_READ = 0
NVML_P2P_CAPS_INDEX_WRITE = 1

# More than the usual limit of locked memory, 8 MiB, in case that limit applies.
SIZE = c_size_t(16 << 20)
DATA = os.urandom(SIZE.value)


def say(**fields: object) -> None:
    print(json.dumps(fields), flush=True)


class Failure(Exception):
    def __init__(self, text: str, code: int = 0) -> None:
        super().__init__(text)
        self.code = code


class Library:
    def __init__(self, file: str) -> None:
        say(step="load")
        self.library = ctypes.CDLL(file)

    def call(self, name: str, *arguments: object) -> None:
        say(step=name)
        code = getattr(self.library, name)(*arguments)
        if code != 0:
            raise Failure(f"{(self.error(code) or b'error').decode(errors='replace')} ({code}) from {name}", code)

    def error(self, code: int) -> "bytes | None":
        raise NotImplementedError


class Nvml(Library):
    def error(self, code: int) -> "bytes | None":
        self.library.nvmlErrorString.restype = c_char_p
        return self.library.nvmlErrorString(code)


class Cuda(Library):
    """A context on the sandbox's first GPU."""

    def __init__(self) -> None:
        super().__init__("libcuda.so.1")
        self.device, context = c_int(), c_void_p()
        self.call("cuInit", 0)
        self.call("cuDeviceGet", byref(self.device), 0)
        self.call("cuDevicePrimaryCtxRetain", byref(context), self.device)
        self.call("cuCtxSetCurrent", context)

    def error(self, code: int) -> "bytes | None":
        text = c_char_p()
        self.library.cuGetErrorName(code, byref(text))
        return text.value

    def upload(self, function: str, source: object) -> c_uint64:
        pointer = c_uint64()
        self.call("cuMemAlloc_v2", byref(pointer), SIZE)
        self.call(function, pointer, source, SIZE)
        # A copy may return before the data has arrived.
        self.call("cuCtxSynchronize")
        return pointer

    def verify(self, pointer: c_uint64, origin: str) -> None:
        copy = ctypes.create_string_buffer(SIZE.value)
        self.call("cuMemcpyDtoH_v2", copy, pointer, SIZE)
        if copy.raw != DATA:
            raise Failure(f"wrong data came back from the memory of {origin}")


class IpcMemHandle(ctypes.Structure):
    _fields_ = [("reserved", ctypes.c_ubyte * CU_IPC_HANDLE_SIZE)]


def nvml() -> None:
    """Makes the calls with which NCCL starts. It gives up if one fails, even for a GPU that the job does not use."""
    library, count = Nvml("libnvidia-ml.so.1"), c_uint()
    library.call("nvmlInit_v2")
    library.call("nvmlDeviceGetCount_v2", byref(count))
    say(note=f"NVML counts {count.value}")
    if count.value == 0:
        raise Failure("nvmlDeviceGetCount_v2 counts no GPU")
    devices = [c_void_p() for _ in range(count.value)]
    failures = []
    for index, device in enumerate(devices):
        try:
            # NCCL loads this symbol without _v2, and the two versions can number GPUs differently.
            library.call("nvmlDeviceGetHandleByIndex", index, byref(device))
            library.call("nvmlDeviceGetCudaComputeCapability", device, byref(c_int()), byref(c_int()))
        except Failure as failure:
            failures.append(failure)
            say(note=f"index {index}: error {failure.code}")
        else:
            say(note=f"index {index}: ok")
    if failures:
        raise failures[0]
    for pair in itertools.product(devices, devices):
        for capability in (NVML_P2P_CAPS_INDEX_READ, NVML_P2P_CAPS_INDEX_WRITE):
            library.call("nvmlDeviceGetP2PStatus", *pair, capability, byref(c_int()))


def pinned() -> None:
    gpu, host = Cuda(), c_void_p()
    gpu.call("cuMemHostAlloc", byref(host), SIZE, 0)
    ctypes.memmove(host, DATA, SIZE.value)
    gpu.verify(gpu.upload("cuMemcpyHtoD_v2", host), "cuMemHostAlloc")


def managed() -> None:
    gpu, pointer = Cuda(), c_uint64()
    gpu.call("cuMemAllocManaged", byref(pointer), SIZE, CU_MEM_ATTACH_GLOBAL)
    ctypes.memmove(pointer.value, DATA, SIZE.value)
    gpu.verify(gpu.upload("cuMemcpyDtoD_v2", pointer), "cuMemAllocManaged")


def ipc() -> None:
    """Returns only in the second process, which has the result. It is forked first, since CUDA does not survive a fork."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(writer)
        return open_handle(os.read(reader, CU_IPC_HANDLE_SIZE))
    gpu, handle, supported = Cuda(), IpcMemHandle(), c_int(1)
    # Older drivers do not know this attribute.
    code = gpu.library.cuDeviceGetAttribute(byref(supported), CU_DEVICE_ATTRIBUTE_IPC_EVENT_SUPPORTED, gpu.device)
    if code == 0 and not supported.value:
        raise Failure("cuDeviceGetAttribute reports no support for IPC", CUDA_ERROR_NOT_SUPPORTED)
    gpu.call("cuIpcGetMemHandle", byref(handle), gpu.upload("cuMemcpyHtoD_v2", DATA))
    os.write(writer, bytes(handle))
    os.waitpid(child, 0)
    sys.exit()


def open_handle(raw: bytes) -> None:
    if not raw:
        # The first process has failed, and reports why.
        sys.exit()
    gpu, pointer, handle = Cuda(), c_uint64(), IpcMemHandle.from_buffer_copy(raw)
    gpu.call("cuIpcOpenMemHandle_v2", byref(pointer), handle, CU_IPC_MEM_LAZY_ENABLE_PEER_ACCESS)
    gpu.verify(pointer, "cuIpcOpenMemHandle_v2")
    gpu.call("cuIpcCloseMemHandle", pointer)


PROBES = {"nvml": nvml, "pinned": pinned, "managed": managed, "ipc": ipc}

try:
    PROBES[sys.argv[1]]()
    say(works=True)
except (Failure, OSError) as error:
    say(works=False, problem=str(error), code=getattr(error, "code", 0))
