"""Shows that the type-checks can fail: a mistake that is planted in a copy of a file is found for its system, and only for it."""
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

from . import checking
from .manifest import Package
from .sdk import SDK, run


@dataclass(frozen=True)
class Mistake:
    system: str
    module: str
    file: str
    code: str
    complaint: str


MISTAKES = [
    # Darwin's modes have 16 bits.
    Mistake("macos", "ConclaveSystem", "FileDisk.swift", "func planted(_ status: stat) -> UInt32 { status.st_mode }",
            "cannot convert return expression"),
    # This function of the standard library is newer than the oldest supported macOS.
    Mistake("macos", "ConclaveTransport", "EventLoop.swift", "func planted() { _ = Task.immediate {} }",
            "only available in macOS 26"),
    # With musl a thread is a pointer; Darwin's is one too.
    Mistake("musl", "ConclaveSystem", "ThreadHandle.swift", "#if os(Linux)\nfunc planted() -> pthread_t { 0 }\n#endif",
            "cannot convert return expression"),
]


def plant(sdk: SDK, package: Package, mistake: Mistake) -> list[str]:
    module = package.modules[mistake.module]
    original, = (source for source in module.sources if source.name == mistake.file)
    others = tuple(source for source in module.sources if source != original)
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder, mistake.file)
        copy.write_text(f"{original.read_text(encoding='utf-8')}\n{mistake.code}\n", encoding="utf-8")
        if sdk.system.name == mistake.system:
            found = run(checking.body_check(sdk, package, replace(module, sources=(copy, *others))))
            is_found = any(line.startswith(str(copy)) and mistake.complaint in line for line in found.splitlines())
            return [] if is_found else [f"selftest: {sdk.system.name} misses the mistake in {mistake.file}\n{found}"]
        found = run([*checking.frontend(sdk, package, module), "-typecheck", "-primary-file", str(copy), *map(str, others)])
        return [f"selftest: false alarm for {sdk.system.name}:\n{found}"] if found else []


def check(sdks: list[SDK], package: Package) -> list[str]:
    """Needs the modules that the type-checks have left."""
    with ThreadPoolExecutor(checking.JOBS) as pool:
        jobs = [pool.submit(plant, sdk, package, mistake) for mistake in MISTAKES for sdk in sdks]
    return [complaint for job in jobs for complaint in job.result()]
