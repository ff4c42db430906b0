"""Our client's and recipes' own test bodies, run against Apache's server."""

import pathlib
import re
import subprocess

from .harness import *
from .traits import Trait

FILTERS = ("ConclaveClientTests", "RecipesTests")
#: These tests ask for a persistent watch themselves.
NEED_PERSISTENT_WATCHES = ("ConclaveClientTests",)
# It takes ten, and a build if there is none.
LIMIT_SECONDS = 400


def marked_tests():
    """Returns a filter for each test with the trait `.alsoOnSockets`. Its suite is named after its file."""
    return [rf"^{target}\.{path.stem}/{name}\(" for target in FILTERS
            for path in pathlib.Path(ROOT, "Tests/Client", target).rglob("*.swift")
            for name in re.findall(r"\.alsoOnSockets.*?func (\w+)", path.read_text(), re.DOTALL)]


def check(watch_manager="WatchManager", skipped=(), filters=FILTERS):
    with Apache(settings={"tickTime": "500", "maxSessionTimeout": "60000", "extendedTypesEnabled": "true"},
                properties={"zookeeper.watchManagerName": f"org.apache.zookeeper.server.watch.{watch_manager}"}) as server:
        command = ["swift", "test"] + [part for name in filters for part in ("--filter", name)]
        command += [part for name in skipped for part in ("--skip", name)]
        command += os.environ.get("INTEROP_SWIFT_OPTIONS", "").split()
        environment = {**os.environ, "CONCLAVE_TEST_SERVERS": server.hosts}
        output = os.path.join(server.folder, "tests.out")
        with open(output, "w") as file:
            process = spawn(command, cwd=os.environ.get("INTEROP_PACKAGE", ROOT), env=environment, stdout=file,
                            stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL)
            try:
                process.wait(LIMIT_SECONDS)
            except subprocess.TimeoutExpired:
                end_process(process)
                raise Failure(f"swift test does not end within {LIMIT_SECONDS} s; it ended with:\n"
                              + open(output, errors="replace").read()[-6000:])
        output = open(output, errors="replace").read()
        found = re.search(r"Test run with (\d+) tests? .*passed", output)
        lines = re.findall(r"^.*(?:✘|error:).*(?:\n↳.*)*", output, re.MULTILINE)
        expect(process.returncode == 0 and found, "swift test failed:\n" + "\n".join(lines[-40:] or [output[-3000:]]))
        expect(int(found.group(1)) >= len(filters) > 0, f"{len(filters)} filters matched {found.group(1)} tests")
        # The tests really talked to this server.
        expect(server.zxid() > 100, f"only {server.zxid()} transactions reached Apache's server")
        return f"{found.group(1)} tests, {server.zxid()} transactions at Apache's server"


CHECKS = [("client", "a test of each recipe passes against Apache's server", lambda: check(filters=marked_tests())),
          ("client-all", "our client's and recipes' tests pass against Apache's server", check,
           Trait.SLOW | Trait.BOTH_RELEASES),
          ("client-optimized", "our recipes' tests pass against Apache's WatchManagerOptimized",
           lambda: check("WatchManagerOptimized", NEED_PERSISTENT_WATCHES), Trait.SLOW | Trait.BOTH_RELEASES)]
