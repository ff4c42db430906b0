"""Uses the package as a dependency: checks for macOS, and a build with `-suppress-warnings` as in Xcode."""
import json
import re
import tempfile
from pathlib import Path

from . import checking, manifest
from .sdk import SDK, run

USER = """// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "user", platforms: [.macOS(.v15)], dependencies: [.package(name: "conclave", path: PATH)],
    targets: [.target(name: "User", dependencies: [.product(name: "Recipes", package: "conclave")])])
"""

# The package has an `Array.span` of its own. A user's code must still get the standard library's, which needs macOS 26.
SPAN = """
import ConclaveCore

func length(of bytes: [UInt8]) -> Int {
    if #available(macOS 26, *) { return bytes.span.count }
    return bytes.count
}
"""


def check_first_program(root: Path, sdk: SDK, package: manifest.Package) -> list[str]:
    """Type-checks the README's first program without package access, for the macOS that USER declares."""
    readme = (root / "README.md").read_text(encoding="utf-8")
    version = re.findall(r"\.macOS\(\.v(\d+)\)", USER)[0]
    if package.macos_version != f"{version}.0":
        return [f"dependency: a user declares macOS {version}, but the package needs {package.macos_version}"]
    program = re.findall(r"(?s)```swift\n(.*?)```", readme)[0]

    def complaint(code: str) -> str:
        main = sdk.folder / "main.swift"
        main.write_text(code, encoding="utf-8")
        user = manifest.Module("User", sdk.folder, (main,), is_c=False, is_in_product=False,
                               dependencies=tuple(module.name for module in package.closure(["Recipes"])),
                               flags=("-module-name", "User", "-swift-version", "6", "-warnings-as-errors"))
        return run(checking.body_check(sdk, package, user))

    if failure := complaint(program) or complaint(SPAN):
        return [f"dependency: a user's program does not compile for macOS {version}:\n{failure}"]
    if "only available in macOS 26" not in complaint(SPAN.replace("#available(macOS 26, *)", "!bytes.isEmpty")):
        return ["dependency: a user's `array.span` is not the standard library's"]
    return []


def swift_build(root: Path, user: str, options: list[str], environment: dict[str, str]) -> str:
    """Runs `swift build` on a new package whose manifest is `user`, and returns the output if the command fails."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "Package.swift").write_text(user.replace("PATH", json.dumps(str(root), ensure_ascii=False)), encoding="utf-8")
        Path(folder, "Sources", "User").mkdir(parents=True)
        Path(folder, "Sources", "User", "User.swift").write_text("import Recipes\n", encoding="utf-8")
        return run(["swift", "build", "--package-path", folder, *options], environment)


def build(root: Path, is_strict: bool) -> str:
    """Only the lowest module is compiled: the conflict is one of options, whatever the sources are."""
    return swift_build(root, USER, ["--target", "ConclaveCore", "--jobs", "1", "-Xswiftc", "-suppress-warnings"],
                       manifest.environment(is_strict))


def plan_for_macos(root: Path, user: str) -> str:
    """Makes SwiftPM plan a build for macOS, which compares the packages' minimum versions but compiles no module."""
    # SwiftPM needs a path for Apple's libtool, although planning never runs that program.
    return swift_build(root, user, ["--triple", "arm64-apple-macosx", "--print-manifest-job-graph"],
                       manifest.environment(is_strict=False) | {"LIBTOOL": "/bin/false"})


def check(root: Path, work: Path) -> list[str]:
    complaints = [f"dependency: {target['name']} has the setting {kind} in its users' builds"
                  for target in manifest.ask(root, work, "dump-package", is_strict=False)["targets"]
                  if target["type"] != "test"
                  for setting in target["settings"] for kind in setting["kind"]
                  if kind in ("treatAllWarnings", "treatWarning", "unsafeFlags")]
    if failure := build(root, is_strict=False):
        complaints.append(f"dependency: the build with -suppress-warnings fails:\n{failure}")
    if "conflicting options" not in build(root, is_strict=True):
        complaints.append("dependency: the build does not notice that warnings are errors, so it proves nothing")
    if failure := plan_for_macos(root, USER):
        complaints.append(f"dependency: SwiftPM rejects a dependent package that declares macOS 15:\n{failure}")
    if "requires macos 14.0, but depends on" not in plan_for_macos(root, USER.replace(".v15", ".v14")):
        complaints.append("dependency: SwiftPM does not report that macOS 14 is too old, so the plan proves nothing")
    return complaints
