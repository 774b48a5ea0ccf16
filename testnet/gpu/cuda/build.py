"""build.py CACHE: builds the mock for this Python and its torch, and prints the paths of the package and the wheel."""

from __future__ import annotations

import hashlib
import json
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import zipfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from importlib import metadata
from pathlib import Path

HERE = Path(__file__).parent
CACHE = Path(sys.argv[1])
TORCH = metadata.distribution("torch")
PYTHON = f"cp{sysconfig.get_config_var('py_version_nodot')}"
TAG = f"{PYTHON}-{PYTHON}-{sysconfig.get_platform().replace('-', '_')}"
WHEEL = f"mock_cuda-1-{TAG}.whl"
LIBRARIES = {"libmock_device.so": "device.cpp", "_nccl.so": "nccl.cpp", "libcuda.so.1": "driver.cpp"}
FLAGS = ["-std=c++20", "-O0", "-w", "-s", "-fPIC", "-shared"]
COMPILE_TIMEOUT_S = 600


def cached(sources: list[Path], fill: Callable[[Path], object]) -> Path:
    """The directory that `fill` makes from these sources. It appears complete or not at all."""
    key = repr([TAG, TORCH.version, FLAGS, *((each.name, each.read_text()) for each in sources)])
    done = CACHE / hashlib.sha256(key.encode()).hexdigest()[:16]
    if not done.exists():
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            partial = Path(scratch, "partial")
            partial.mkdir()
            fill(partial)
            if not done.exists():
                partial.rename(done)
    return done


def compile_library(name: str) -> Path:
    source, torch = HERE / LIBRARIES[name], TORCH.locate_file("torch")
    includes = [f"-I{torch}/include", f"-I{sysconfig.get_path('include')}"]
    links = [f"-L{torch}/lib", "-ltorch_cpu", "-lc10", f"-Wl,-soname,{name}"]
    command = ["g++", *FLAGS, *includes, str(source), *links, "-o", name]
    return cached([source], lambda to: subprocess.run(command, cwd=to, check=True, timeout=COMPILE_TIMEOUT_S)) / name


def write_wheel(package: Path, to: Path) -> None:
    info = "mock_cuda-1.dist-info"
    with zipfile.ZipFile(to, "w", zipfile.ZIP_DEFLATED) as wheel:
        for file in sorted(package.iterdir()):
            wheel.write(file, f"mock_cuda/{file.name}")
        wheel.writestr("mock_cuda.pth", "import mock_cuda\n")
        wheel.writestr(f"{info}/METADATA", "Metadata-Version: 2.1\nName: mock-cuda\nVersion: 1\n")
        wheel.writestr(f"{info}/WHEEL", f"Wheel-Version: 1.0\nRoot-Is-Purelib: false\nTag: {TAG}\n")
        wheel.writestr(f"{info}/RECORD", "".join(f"{name},,\n" for name in [*wheel.namelist(), f"{info}/RECORD"]))


def assemble(to: Path) -> None:
    package = to / "site/mock_cuda"
    package.mkdir(parents=True)
    with ThreadPoolExecutor() as pool:
        for file in [*HERE.glob("mock_cuda/*.py"), *pool.map(compile_library, LIBRARIES)]:
            shutil.copy(file, package)
    (package / "torch-version").write_text(TORCH.version)
    # Python reads no .pth files on PYTHONPATH.
    (to / "site/sitecustomize.py").write_text("import mock_cuda\n")
    write_wheel(package, to / WHEEL)


if not TORCH.version.endswith("+cpu"):
    sys.exit(f"the CUDA mock needs a CPU build of torch, not {TORCH.version}")
built = cached([Path(__file__), *sorted([*HERE.glob("*.cpp"), *HERE.glob("mock_cuda/*.py")])], assemble)
print(json.dumps({"site": str(built / "site"), "wheel": str(built / WHEEL)}))
