"""Type-checks modules for other systems, and remembers which checks have passed."""
import hashlib
import os
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .manifest import Module, Package
from .sdk import SDK, run

JOBS = min(2, len(os.sched_getaffinity(0)))


def covered(sdk: SDK, package: Package) -> list[str]:
    """Tests and benchmarks need all of Foundation, which has a stand-in only for macOS."""
    modules = package.modules.values() if sdk.system.name == "macos" else package.closure(["conclave", "RecipesEmbedded", "RecipesTesting"])
    return [module.name for module in modules]


def has_conditions(module: Module) -> bool:
    return any(re.search(r"(?m)^\s*#if\b", source.read_text(encoding="utf-8")) for source in module.sources)


def declarations(sdk: SDK, module: Module) -> list[Path]:
    """The files that the compiler reads when it imports a module."""
    if module.is_c:
        return sorted((module.folder / "include").iterdir())
    return [sdk.folder / "modules" / f"{module.name.replace('-', '_')}.swiftmodule"]


def module_map(sdk: SDK, module: Module) -> Path:
    """The map of a C module. Like the package manager, this generates one for a module that has none."""
    path = module.folder / "include" / "module.modulemap"
    if path.exists():
        return path
    generated = sdk.folder / module.name / path.name
    generated.parent.mkdir(exist_ok=True)
    generated.write_text(f'module {module.name} {{ umbrella "{path.parent}" export * }}\n', encoding="utf-8")
    return generated


def frontend(sdk: SDK, package: Package, module: Module) -> list[str]:
    """The compiler with the settings of a module and the search paths of its dependencies."""
    words = [*sdk.frontend, *module.flags, "-enable-testing", "-I", str(sdk.folder / "modules")]
    for dependency in (package.modules[name] for name in module.dependencies):
        if dependency.is_c:
            words += ["-I", str(module_map(sdk, dependency).parent)]
    return words


def run_cached(sdk: SDK, package: Package, module: Module, step: str, words: list[str]) -> str:
    """Skips a step whose last run passed with the same command, sources and imported declarations."""
    imported = [path for name in module.dependencies for path in declarations(sdk, package.modules[name])]
    digest = hashlib.sha256(repr(words).encode())
    for path in (*module.sources, *imported):
        digest.update(hashlib.sha256(path.read_bytes()).digest())
    stamp = sdk.folder / "modules" / f"{module.name}.{step}"
    if stamp.exists() and stamp.read_bytes() == digest.digest():
        return ""
    stamp.unlink(missing_ok=True)
    complaint = run(words)
    if not complaint:
        stamp.write_bytes(digest.digest())
    return complaint


def emit_declarations(sdk: SDK, package: Package, module: Module) -> str:
    """Leaves out function bodies, so that a change within a body does not cause a new check of the importers."""
    output, = declarations(sdk, module)
    return run_cached(sdk, package, module, "emitted", [
        *frontend(sdk, package, module), *map(str, module.sources), "-emit-module",
        "-experimental-skip-all-function-bodies", "-no-warnings-as-errors", "-o", str(output)])


def body_check(sdk: SDK, package: Package, module: Module) -> list[str]:
    """The command that checks all code of a module, once the declarations of its dependencies have been emitted."""
    sources = [str(source) for source in module.sources]
    if module.is_c:
        return [*sdk.clang, "-fsyntax-only", "-Wall", "-Werror", "-I", str(module.folder / "include"), *sources]
    # Emitting bodies also checks their flow (initialisation, ownership, data races), and takes half as long again. The build for
    # Linux does that for all code but the branches for other systems.
    checks_flow = module.is_in_product and has_conditions(module)
    action = ["-emit-module", "-o", str(sdk.folder / f"{module.name}.bodies")] if checks_flow else ["-typecheck"]
    return [*frontend(sdk, package, module), *sources, *action]


def check(sdk: SDK, package: Package, modules: list[Module]) -> list[str]:
    """Checks modules that are listed after their dependencies."""
    imported = {name for module in package.modules.values() for name in module.dependencies}
    for module in modules:
        if module.name in imported and not module.is_c and (complaint := emit_declarations(sdk, package, module)):
            return [f"{sdk.system.name}: {module.name}:\n{complaint}"]

    def job(module: Module) -> str:
        words = body_check(sdk, package, module)
        complaint = run(words) if module.is_c else run_cached(sdk, package, module, "checked", words)
        return complaint and f"{sdk.system.name}: {module.name}:\n{complaint}"

    with ThreadPoolExecutor(JOBS) as pool:
        return [complaint for complaint in pool.map(job, modules) if complaint]
