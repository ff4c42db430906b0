"""The modules of the package and their settings, as the package manager reads them from the manifest."""
import json
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

STRICT = "CONCLAVE_WARNINGS_AS_ERRORS"
# These flags only choose how the code of a test target is generated, which does not affect a type check.
CODE_GENERATION = {
    "-Onone", "-whole-module-optimization", "-num-threads", "2", "-disable-batch-mode", "-no-emit-module-separately-wmo",
}


@dataclass(frozen=True)
class Module:
    name: str
    folder: Path
    sources: tuple[Path, ...]
    is_c: bool
    # Direct and indirect ones.
    dependencies: tuple[str, ...]
    flags: tuple[str, ...]
    is_in_product: bool


@dataclass(frozen=True)
class Package:
    # Each stands after its dependencies.
    modules: dict[str, Module]
    macos_version: str

    def closure(self, names: list[str]) -> list[Module]:
        """These modules and all that they need."""
        wanted = set(names).union(*(self.modules[name].dependencies for name in names))
        return [module for module in self.modules.values() if module.name in wanted]


def flags(setting: dict[str, Any]) -> list[str]:
    """Refuses a setting that it does not know: a check with other settings than the build's would prove nothing."""
    (kind, arguments), = setting["kind"].items()
    value = arguments.get("_0")
    if kind == "unsafeFlags" and set(value) <= CODE_GENERATION:
        return []
    known = {
        "swiftLanguageMode": ["-swift-version", value],
        "enableUpcomingFeature": ["-enable-upcoming-feature", value],
        "enableExperimentalFeature": ["-enable-experimental-feature", value],
        "strictMemorySafety": ["-strict-memory-safety"],
        "treatAllWarnings": ["-warnings-as-errors" if value == "error" else "-no-warnings-as-errors"],
        "define": ["-D", value],
    }
    if setting["tool"] != "swift" or setting.get("condition") or kind not in known:
        raise SystemExit(f"platforms: {__file__} does not know the setting {setting}")
    return known[kind]


def environment(is_strict: bool) -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if name != STRICT} | ({STRICT: "1"} if is_strict else {})


def ask(root: Path, work: Path, *question: str, is_strict: bool = True) -> Any:
    words = ["swift", "package", "--package-path", str(root), "--scratch-path", str(work / "manifest"), *question]
    return json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True, env=environment(is_strict)).stdout)


def read(root: Path, work: Path) -> Package:
    manifest = ask(root, work, "dump-package")
    declared = {target["name"]: target for target in manifest["targets"]}
    described = {target["name"]: target for target in ask(root, work, "describe", "--type", "json")["targets"]}
    modules: dict[str, Module] = {}
    products = {name for product in manifest["products"] for name in product["targets"]}

    def add(name: str, is_in_product: bool) -> Module:
        if name in modules:
            return modules[name]
        target, folder = described[name], root / described[name]["path"]
        direct = [add(dependency, is_in_product) for dependency in target.get("target_dependencies", [])]
        words = ["-module-name", target["c99name"], "-swift-version", "6"]
        words += [word for setting in declared[name]["settings"] for word in flags(setting)]
        if declared[name]["packageAccess"]:
            words += ["-package-name", manifest["name"]]
        if "main.swift" not in target["sources"]:
            words.append("-parse-as-library")
        modules[name] = Module(
            name, folder, tuple(folder / source for source in target["sources"]), target["module_type"] == "ClangTarget",
            tuple(sorted({each for module in direct for each in (module.name, *module.dependencies)})), tuple(words),
            is_in_product)
        return modules[name]

    # Products first, so that all that they need is marked as theirs.
    for name in sorted(described, key=lambda name: (name not in products, name)):
        add(name, name in products)
    version, = (each["version"] for each in manifest["platforms"] if each["platformName"] == "macos")
    return Package(modules, version)
