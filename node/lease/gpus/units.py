"""Runs in a sandbox like that of a job, to find out whether a GPU works or how fast a unit is. Only the
processor needs numpy, which not every Python for jobs has.

`cuda UUID` and `amd NODE…` test a GPU. A line on stdout names each step before it begins, so the node knows where a card
hangs. The last line has the result.

`measure cpu|UUID PLACE` multiplies matrices for a requester that measures the unit (`node/jobs/measuring/`). It reads
commands from stdin, one JSON object a line, and answers each with a line:
- {"multiply": {"seed", "size", "rounds"}}: computes so many products, and says the digest of each
- {"row": {"round", "row"}}: a row of a product, with the digests of all of its rows

The requester takes the time itself, and computes the row again. Entries are whole numbers below 61, so that sums are
exact in 32-bit floating point, in whatever order a device adds.
"""

import base64
import contextlib
import ctypes
import functools
import hashlib
import json
import operator
import os
import random
import sys

PRIME = 61
HASH_BYTES = 8
THREADS = 256
# Each thread computes so many rows of the product. A line of the kernel with ROW is repeated for each of them.
ROWS = 4

# Matrices are made on the GPU itself, so that only the product crosses the bus. The driver compiles this for the card, as
# it does for programs that are older than the card.
KERNELS = """
.version 6.0
.target sm_50
.address_size 64
.visible .entry fill(.param .u64 matrix, .param .u32 seed)
{
    .reg .b32 %r<8>;
    .reg .f32 %f;
    .reg .b64 %d;
    ld.param.u64 %d, [matrix];
    ld.param.u32 %r1, [seed];
    mov.u32 %r2, %ctaid.x;
    mov.u32 %r3, %ntid.x;
    mov.u32 %r4, %tid.x;
    mad.lo.u32 %r5, %r2, %r3, %r4;
    mul.lo.u32 %r6, %r5, 2654435761;
    add.u32 %r6, %r6, %r1;
    shr.u32 %r7, %r6, 15;
    xor.b32 %r6, %r6, %r7;
    mul.lo.u32 %r6, %r6, 2246822519;
    shr.u32 %r7, %r6, 13;
    xor.b32 %r6, %r6, %r7;
    rem.u32 %r6, %r6, 61;
    cvt.rn.f32.u32 %f, %r6;
    mad.wide.u32 %d, %r5, 4, %d;
    st.global.f32 [%d], %f;
    ret;
}
.visible .entry multiply(.param .u64 left, .param .u64 right, .param .u64 product, .param .u32 size)
{
    .reg .pred %p;
    .reg .b32 %r<7>, %entry<4>;
    .reg .f32 %right, %left<4>, %sum<4>;
    .reg .b64 %d<8>, %from<4>, %to<4>;
    ld.param.u64 %d1, [left];
    ld.param.u64 %d2, [right];
    ld.param.u64 %d3, [product];
    ld.param.u32 %r1, [size];
    mov.u32 %r2, %ctaid.x;
    mov.u32 %r3, %ntid.x;
    mov.u32 %r4, %tid.x;
    mad.lo.u32 %r5, %r2, %r3, %r4;
    mov.u32 %r6, %ctaid.y;
    shl.b32 %r6, %r6, 2;
    mul.wide.u32 %d4, %r1, 4;
    mul.wide.u32 %d5, %r6, %r1;
    mad.wide.u32 %d2, %r5, 4, %d2;
    mad.lo.s64 %d1, %d5, 4, %d1;
    mad.lo.s64 %fromROW, %d4, ROW, %d1;
    mov.f32 %sumROW, 0f00000000;
    mov.u32 %r2, 0;
NEXT:
    ld.global.f32 %right, [%d2];
    ld.global.f32 %leftROW, [%fromROW];
    fma.rn.f32 %sumROW, %leftROW, %right, %sumROW;
    add.s64 %fromROW, %fromROW, 4;
    add.s64 %d2, %d2, %d4;
    add.u32 %r2, %r2, 1;
    setp.lt.u32 %p, %r2, %r1;
    @%p bra NEXT;
    cvt.u64.u32 %d6, %r5;
    cvt.u64.u32 %d7, %r1;
    add.s64 %d3, %d3, %d5;
    add.s64 %d3, %d3, %d6;
    mad.lo.s64 %toROW, %d7, ROW, %d3;
    cvt.rzi.u32.f32 %entryROW, %sumROW;
    rem.u32 %entryROW, %entryROW, 61;
    st.global.u8 [%toROW], %entryROW;
    ret;
}
"""

# No usable compiler in the driver: 218 invalid PTX, 221 compiler not found, 222 unsupported version, 223 switched off.
# Most programs bring code for their cards and do without, so this is not held against a card.
NO_COMPILER = {218, 221, 222, 223}


def say(**fields):
    print(json.dumps(fields), flush=True)


class Failure(Exception):
    """Has the number of the driver's error, if it is one."""

    def __init__(self, text, code=0):
        super().__init__(text)
        self.code = code


class Processor:
    name = "cpu"

    def __init__(self):
        global np
        import numpy as np

    def matrix(self, seed, size):
        x = np.arange(size * size, dtype=np.uint32) * np.uint32(2654435761) + np.uint32(seed & 0xFFFFFFFF)
        x ^= x >> np.uint32(15)
        x *= np.uint32(2246822519)
        x ^= x >> np.uint32(13)
        return (x % np.uint32(PRIME)).astype(np.float32).reshape(size, size)

    def multiply(self, left, right, size):
        product = self.matrix(left, size) @ self.matrix(right, size)
        return (product % PRIME).astype(np.uint8).tobytes()


class Cuda:
    """A GPU, with the calls of the driver's own library that every CUDA program makes."""

    name = "cuda"

    def __init__(self, uuid, begin=lambda step: None):
        """`begin` is called before each step."""
        self.begin = begin
        begin("load")
        self.library = ctypes.CDLL("libcuda.so.1")
        self.call("cuInit", 0)
        context = ctypes.c_void_p()
        self.call("cuDevicePrimaryCtxRetain", ctypes.byref(context), self.find_device(uuid))
        self.call("cuCtxSetCurrent", context)

    def call(self, name, *arguments):
        self.begin(name)
        code = getattr(self.library, name)(*arguments)
        if code != 0:
            error, text = self.text("cuGetErrorName", code), self.text("cuGetErrorString", code)
            raise Failure(f"{error} ({code}) from {name}: {text}", code)

    def text(self, function, code):
        text = ctypes.c_char_p()
        getattr(self.library, function)(code, ctypes.byref(text))
        return (text.value or b"error").decode(errors="replace")

    def find_device(self, uuid):
        """The number of the card with this UUID. A MIG slice is selected by CUDA_VISIBLE_DEVICES and is the only device."""
        count, device, raw = ctypes.c_int(), ctypes.c_int(), (ctypes.c_ubyte * 16)()
        self.call("cuDeviceGetCount", ctypes.byref(count))
        seen = []
        for ordinal in range(count.value):
            self.call("cuDeviceGet", ctypes.byref(device), ordinal)
            self.call("cuDeviceGetUuid", raw, device)
            seen.append(bytes(raw).hex())
            if uuid.startswith("MIG-") or seen[-1] == uuid.removeprefix("GPU-").replace("-", "").lower():
                return device
        raise Failure(f"cuDeviceGetUuid does not find this GPU among the {len(seen)} that CUDA counts")

    @contextlib.contextmanager
    def memory(self, *sizes):
        pointers = [ctypes.c_uint64() for _ in sizes]
        for pointer, size in zip(pointers, sizes):
            self.call("cuMemAlloc_v2", ctypes.byref(pointer), ctypes.c_size_t(size))
        yield pointers
        for pointer in pointers:
            self.call("cuMemFree_v2", pointer)

    def read(self, pointer, size):
        data = ctypes.create_string_buffer(size)
        self.call("cuMemcpyDtoH_v2", data, pointer, ctypes.c_size_t(size))
        return data.raw

    @functools.cached_property
    def module(self):
        lines = [line.replace("ROW", str(row)) for line in KERNELS.splitlines() for row in range(ROWS if "ROW" in line else 1)]
        module = ctypes.c_void_p()
        self.call("cuModuleLoadData", ctypes.byref(module), "\n".join(lines).encode())
        return module

    def launch(self, name, blocks, *arguments):
        kernel = ctypes.c_void_p()
        self.call("cuModuleGetFunction", ctypes.byref(kernel), self.module, name.encode())
        pointers = (ctypes.c_void_p * len(arguments))(*map(ctypes.addressof, arguments))
        self.call("cuLaunchKernel", kernel, *blocks, 1, THREADS, 1, 1, 0, None, pointers, None)

    def multiply(self, left, right, size):
        count = size * size
        with self.memory(4 * count, 4 * count, count) as (*matrices, product):
            for matrix, seed in zip(matrices, (left, right)):
                self.launch("fill", (count // THREADS, 1), matrix, ctypes.c_uint32(seed & 0xFFFFFFFF))
            self.launch("multiply", (size // THREADS, size // ROWS), *matrices, product, ctypes.c_uint32(size))
            return self.read(product, count)


def entries(seed, size):
    """The same matrix as those of devices, row by row."""
    for at in range(size * size):
        x = (at * 2654435761 + seed) & 0xFFFFFFFF
        x = ((x ^ (x >> 15)) * 2246822519) & 0xFFFFFFFF
        yield (x ^ (x >> 13)) % PRIME


def is_product(product, left, right, size):
    """Compares a product with its matrices by what they make of a random vector, which is much less work (Freivalds)."""

    def times(matrix, vector):
        matrix = iter(matrix)
        return [sum(map(operator.mul, vector, matrix)) % PRIME for _ in range(size)]

    vector = [random.randrange(1, PRIME) for _ in range(size)]
    return times(product, vector) == times(entries(left, size), times(entries(right, size), vector))


def cuda(uuid):
    gpu = Cuda(uuid, lambda step: say(step=step))
    version, count = ctypes.c_int(), ctypes.c_int()
    gpu.call("cuDeviceGetCount", ctypes.byref(count))
    say(note=f"CUDA counts {count.value}")
    gpu.call("cuDriverGetVersion", ctypes.byref(version))
    data = os.urandom(8 << 20)
    with gpu.memory(len(data)) as (copy,):
        gpu.call("cuMemcpyHtoD_v2", copy, data, ctypes.c_size_t(len(data)))
        if gpu.read(copy, len(data)) != data:
            raise Failure("wrong data came back after a copy")
    try:
        if not is_product(gpu.multiply(1, 2, THREADS), 1, 2, THREADS):
            raise Failure("wrong data came back after a computation")
    except Failure as failure:
        if failure.code not in NO_COMPILER:
            raise
        say(note=f"only a copy was tested, no kernel: {failure}")
    return f"{version.value // 1000}.{version.value % 1000 // 10}"


def amd(*nodes):
    """Only asks the driver, since jobs bring ROCm's libraries themselves. It answers if the device nodes can be opened."""
    for node in nodes:
        os.close(os.open(node, os.O_RDWR))
    return ""


def test(check, *arguments):
    try:
        say(works=True, cuda=check(*arguments))
    except (Failure, OSError) as error:
        say(works=False, problem=str(error), code=getattr(error, "code", 0))


def row_hashes(product, size):
    view = memoryview(product)
    rows = range(0, size * size, size)
    return b"".join(hashlib.sha256(view[at : at + size]).digest()[:HASH_BYTES] for at in rows)


def measure(unit, place):
    device = Processor() if unit == "cpu" else Cuda(unit)

    def multiply(number):
        # Each unit has its own product, so that one cannot answer for another.
        return device.multiply(seed + 1 + 1000 * int(place) + number, seed, size)

    # The driver compiles the kernels now, not while the requester takes the time.
    device.multiply(0, 0, THREADS)
    say(device=device.name)
    for line in sys.stdin:
        command = json.loads(line)
        if "multiply" in command:
            seed, size, rounds = (command["multiply"][name] for name in ("seed", "size", "rounds"))
            products = (row_hashes(multiply(number), size) for number in range(rounds))
            say(digests=[hashlib.sha256(hashes).hexdigest() for hashes in products])
        elif "row" in command:
            product, start = multiply(command["row"]["round"]), command["row"]["row"] * size
            text = lambda data: base64.b64encode(data).decode()
            say(hashes=text(row_hashes(product, size)), row=text(product[start : start + size]))


command, *arguments = sys.argv[1:]
if command == "measure":
    measure(*arguments)
else:
    test({"cuda": cuda, "amd": amd}[command], *arguments)
