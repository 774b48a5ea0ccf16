"""Loads the real libnccl, and redirects its statically linked CUDA runtime to runtime.c, in this process's memory."""

import ctypes
import mmap
import re
import struct
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

SHT_SYMTAB = 2
STT_FUNC = 2


class Nccl:
    def __init__(self) -> None:
        # Loaded first, so that libnccl also takes it for NVML.
        mock = ctypes.CDLL(str(Path(__file__).resolve().with_name("libnvidia-ml.so.1")))
        path = Path(import_module("nvidia.nccl").__path__[0], "lib/libnccl.so.2")
        self._library = ctypes.CDLL(str(path))
        self._library.ncclGetLastError.restype = ctypes.c_char_p
        offsets = dict(_functions(path))
        base = _address(self._library, "ncclGetVersion") - offsets["ncclGetVersion"]
        self._addresses = {name: base + offset for name, offset in offsets.items()}
        for name, address in self._addresses.items():
            if re.fullmatch(r"cuda[A-Z]\w+", name):
                fallback = "mock_handle" if re.search("Create|GetFuncBySymbol", name) else "mock_success"
                _redirect(address, _address(mock, f"mock_{name}" if hasattr(mock, f"mock_{name}") else fallback))

    def call(self, name: str, *arguments: object) -> None:
        """Calls a public function, or an internal one by its name in C++."""
        if name not in self._addresses:
            mangled = re.compile(rf"_ZL?{len(name)}{name}[^.]*")
            self._addresses[name] = next(at for each, at in self._addresses.items() if mangled.fullmatch(each))
        if code := ctypes.CFUNCTYPE(ctypes.c_int)(self._addresses[name])(*arguments):
            raise RuntimeError(f"{name} failed with {code}: {self._library.ncclGetLastError(None).decode()}")


def _address(library: ctypes.CDLL, name: str) -> int:
    return ctypes.cast(library[name], ctypes.c_void_p).value or 0


def _functions(path: Path) -> Iterator[tuple[str, int]]:
    """Names and offsets from the ELF symbol table, which the wheel keeps."""
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as data:
        headers, count = struct.unpack_from("<40xQ12xH", data)
        sections = [struct.unpack_from("<4xI16xQQI", data, headers + 64 * index) for index in range(count)]
        _, table, size, names = next(section for section in sections if section[0] == SHT_SYMTAB)
        for name, kind, offset in struct.iter_unpack("<IB3xQ8x", data[table : table + size]):
            if kind & 15 == STT_FUNC and offset:
                start = sections[names][1] + name
                yield data[start : data.find(b"\0", start)].decode(), offset


def _redirect(function: int, target: int) -> None:
    page = ctypes.c_void_p(function - function % mmap.PAGESIZE)
    if ctypes.CDLL(None).mprotect(page, 2 * mmap.PAGESIZE, mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC):
        raise OSError("cannot make the code of libnccl writable")
    # movabs r11, target; jmp r11
    jump = b"\x49\xbb" + struct.pack("<Q", target) + b"\x41\xff\xe3"
    ctypes.memmove(function, jump, len(jump))
