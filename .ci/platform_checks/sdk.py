"""What the compiler needs to check code for another system: its headers, the standard library, and stand-ins for the rest."""
import hashlib
import json
import re
import shutil
import subprocess
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from . import headers

STAND_INS = Path(__file__).parent / "stand_ins"


@dataclass(frozen=True)
class System:
    name: str
    triple: str
    # The name of the C library's module.
    c_library: str
    header_layers: tuple[str, ...]


def systems(macos_version: str) -> list[System]:
    return [
        System("macos", f"arm64-apple-macos{macos_version}", "Darwin", ("any-darwin-any",)),
        System("musl", "x86_64-swift-linux-musl", "Musl",
               ("any-linux-any", "x86-linux-any", "generic-musl", "x86_64-linux-musl")),
    ]


@dataclass(frozen=True)
class Toolchain:
    version: str
    triple: str
    resources: Path

    def program(self, name: str) -> str:
        return str(self.resources.parent.parent / "bin" / name)


@cache
def toolchain() -> Toolchain:
    facts = json.loads(subprocess.run(["swiftc", "-print-target-info"], stdout=subprocess.PIPE, check=True).stdout)
    return Toolchain(facts["compilerVersion"], facts["target"]["triple"], Path(facts["paths"]["runtimeResourcePath"]))


def run(words: list[str], environment: dict[str, str] | None = None) -> str:
    """What a compiler has said if it has failed; else nothing."""
    result = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                            env=environment, check=False)
    return "" if result.returncode == 0 else result.stdout or f"{words[0]} ended with status {result.returncode}"


def interface(name: str) -> tuple[str, list[str]]:
    """The toolchain's own interface of a module, without what ties it to Linux, and its settings.

    It carries the real marks of availability for Apple's systems.
    """
    host = toolchain()
    text = (host.resources / "linux" / f"{name}.swiftmodule" / f"{host.triple}.swiftinterface").read_text(encoding="utf-8")
    settings, = re.findall(r"(?m)^// swift-module-flags: (.*)", text)
    settings = re.sub(r"-(target|module-name) \S+", "", settings)
    if name != "Swift":
        settings = re.sub(r"-(target-min-inlining-version|library-level) \S+", "", settings)
    text = re.sub(r"@backDeployed\([^)]*\)", "", text)
    return re.sub(r"(?m)^import (Glibc|_SynchronizationShims)$", "", text), settings.split()


class SDK:
    """A folder with all that for one system. It is made anew when the toolchain or one of these scripts has changed."""

    def __init__(self, system: System, work: Path) -> None:
        self.system = system
        self.folder = work / system.name
        self.root = self.folder / "sdk"
        self.libraries = self.folder / "libraries"

    @property
    def clang(self) -> list[str]:
        return [toolchain().program("clang"), "--no-default-config", "-target", self.system.triple, "--sysroot", str(self.root)]

    @property
    def frontend(self) -> list[str]:
        macros = toolchain().resources / "host"
        return [toolchain().program("swift-frontend"), "-frontend", "-target", self.system.triple, "-sdk", str(self.root),
                "-resource-dir", str(self.folder / "resources"), "-I", str(self.libraries), "-disable-objc-interop",
                "-module-cache-path", str(self.folder / "cache"), "-diagnostic-style", "llvm",
                "-plugin-path", str(macros / "plugins"), "-in-process-plugin-server-path", str(macros / "libSwiftInProcPluginServer.so")]

    def prepare(self, wheel: Path) -> None:
        inputs = [Path(__file__), Path(headers.__file__), *sorted(STAND_INS.iterdir())]
        digest = hashlib.sha256(f"{toolchain()} {self.system} {self.folder}".encode() + b"".join(map(Path.read_bytes, inputs)))
        stamp = self.folder / digest.hexdigest()
        if stamp.exists():
            return
        shutil.rmtree(self.folder, ignore_errors=True)
        self.lay_out(wheel)
        is_macos = self.system.name == "macos"
        for name in ("Swift", "SwiftOnoneSupport", "_Concurrency", "_StringProcessing", "Synchronization",
                     *(["Observation", "Testing"] if is_macos else [])):
            source = self.folder / f"{name}.swiftinterface"
            text, settings = interface(name)
            source.write_text(text, encoding="utf-8")
            self.build(name, *settings, "-experimental-skip-all-function-bodies", "-suppress-warnings", str(source))
        self.build(self.system.c_library, "-parse-as-library", str(STAND_INS / "CLibrary.swift"))
        self.build("Dispatch", "-parse-as-library", str(STAND_INS / "Dispatch.swift"))
        foundation = ["Foundation.swift", "AppleFoundation.swift"] if is_macos else ["Foundation.swift"]
        self.build("Foundation" if is_macos else "FoundationEssentials", "-parse-as-library",
                   *(str(STAND_INS / file) for file in foundation))
        stamp.touch()

    def lay_out(self, wheel: Path) -> None:
        include = self.root / "usr" / "include"
        headers.unpack(wheel, self.system.header_layers, include)
        shutil.copy(STAND_INS / "CLibrary.h", include)
        name = "Darwin" if self.system.c_library == "Darwin" else "SwiftCLibrary"
        # What the package's own C headers include as well must belong to this module, or Swift takes it for theirs.
        owned = "".join(f'header "{header}" ' for header in ("CLibrary.h", "sys/socket.h", "sys/ioctl.h", "pthread.h"))
        (include / "module.modulemap").write_text(f"module {name} [system] {{ {owned}export * }}\n", encoding="utf-8")
        self.libraries.mkdir()
        (self.folder / "modules").mkdir()
        (self.folder / "resources").mkdir()
        for shared in ("shims", "clang"):
            (self.folder / "resources" / shared).symlink_to(toolchain().resources / shared)

    def build(self, name: str, *words: str) -> None:
        complaint = run([*self.frontend, *words, "-emit-module", "-module-name", name,
                         "-o", str(self.libraries / f"{name}.swiftmodule")])
        if complaint:
            raise SystemExit(f"platforms: {name} cannot be built for {self.system.triple}:\n{complaint[:4000]}")
