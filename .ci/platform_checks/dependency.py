"""Builds the package as a dependency with `-suppress-warnings`, as Xcode and Swift Build do."""
import json
import tempfile
from pathlib import Path

from . import manifest
from .sdk import run

USER = """// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "user", platforms: [.macOS(.v15)], dependencies: [.package(name: "conclave", path: PATH)],
    targets: [.target(name: "User", dependencies: [.product(name: "Recipes", package: "conclave")])])
"""


def build(root: Path, is_strict: bool) -> str:
    """Only the lowest module is compiled: the conflict is one of options, whatever the sources are."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "Package.swift").write_text(USER.replace("PATH", json.dumps(str(root), ensure_ascii=False)), encoding="utf-8")
        Path(folder, "Sources", "User").mkdir(parents=True)
        Path(folder, "Sources", "User", "User.swift").write_text("import Recipes\n", encoding="utf-8")
        return run(["swift", "build", "--package-path", folder, "--target", "ConclaveCore", "--jobs", "1",
                    "-Xswiftc", "-suppress-warnings"], manifest.environment(is_strict))


def check(root: Path, work: Path) -> list[str]:
    complaints = [f"dependency: {target['name']} has the setting {kind} in its users' builds"
                  for target in manifest.ask(root, work, "dump-package", is_strict=False)["targets"]
                  for setting in target["settings"] for kind in setting["kind"]
                  if kind in ("treatAllWarnings", "treatWarning", "unsafeFlags")]
    if failure := build(root, is_strict=False):
        complaints.append(f"dependency: the build with -suppress-warnings fails:\n{failure}")
    if "conflicting options" not in build(root, is_strict=True):
        complaints.append("dependency: the build does not notice that warnings are errors, so it proves nothing")
    return complaints
