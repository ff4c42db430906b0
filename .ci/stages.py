"""The stages of `.ci/run`, in the order in which they run: cheap ones first, and each after the builds that it needs.

A check that is slow or draws fresh seeds belongs to `deep` if a change of behaviour can break it. It belongs to
`pre-release` if it tries a package, a platform or other software. In a command, $SEED is the fresh seed.
"""
import os
import sys
from pathlib import Path

from manual_checks.released import LAST_RELEASE
from stage_runner.command_line import main
from stage_runner.stage import Stage

ROOT = Path(__file__).resolve().parent.parent

# Add each new script to one of these three lists.
TYPED_PYTHON = (".ci/{debian-swift,first-lock,manual_checks,platforms,platform_checks,stages.py,stage_runner} "
                ".ci/{outside,same-traces,steady-tests} Benchmarks/{build-times,recipe_tools}")
TEST_PYTHON = (".ci/test_stage_runner.py Tests/Interop/interop/{alert*,prometheus,authority,console_*,cron*,earlier,elections,"
               "endings,kept_connections,old_followers,reconnections,setting_trials,silent_server,"
               "fencing,identities,judges,kube_*,metric_*,ports,processors,recipe_*,referee*,rolling,rotation,secure_ensemble,"
               "service,statefulset,streams*,goals,relay,traits}.py "
               "Tests/Interop/interop/{deployments,embedded,load,production,recovery,stability,takeovers}")
SHELL = (".ci/{fast-malloc,linter,packaged-tool,run,test,unusual-machine} Tests/Fuzz/run Sources/Deployment/health-check "
         "Tests/Deployment/{run,*.sh,guest/*.sh} Tests/Vectors/releases/record")

#: One build makes all of these, which keeps the processors busier than a build for each.
RELEASE_PROGRAMS = ("conclave,simulate,MicroBenchmarks,lock-holder,first-service,embedded-replica,interop-holder,"
                    "named-replica,recipe-load,SweepTests")
VIRTUAL_TESTS = "--filter '^(RecipesTests|RecipeCallTests|ConclaveClientTests)'"
SWIFT_BUILD = ("CONCLAVE_WHOLE_MODULE_TESTS=0 .ci/fast-malloc "
               "swift {} --build-system swiftbuild --scratch-path .build/swift-build")
PLANTED_SERVICE = "CONCLAVE_TEST_EFFORT=full swift test --skip-build --filter PlantedServiceBugTests"
INTEGRATIONS = "--package-path Tests/Compatibility/Integrations --scratch-path .build"
SIMULATE = ".build/release/simulate"
#: The options of each sweep, and its number of seeds for each profile of faults.
SWEEPS = {
    "--specification --profile faults": 100,
    "--resize --damage": 250,
    "--operator": 1000,
    "--servers 1 --profile faults": 50,
    "--limits --profile faults": 50,
    "--moves": 10,
    "--moves --profile last-words": 50,
    "--foreign": 25,
    "--foreign --profile synchronisations": 250,
    "--profile expiries": 100,
    "--profile physics": 1000,
    "--specification --profile slow-disks": 500,
    "--recipes --profile faults": 100,
    "--recipes lock,readWrite,delayedLock,changingLock --profile hand-overs": 500,
    "--recipes subtreeMirror --profile faults": 20,
    "--recipes settingTrials --profile faults": 20,
    "--services": 125,
    "--recovery": 240,
    "--embedded": 50,
    "--rollouts": 25,
    "--rollouts --embedded --profile crashes": 25,
    "--refusals --profile faults": 50,
    "--plain-locks --recipes lock,readWrite,election,semaphore": 50,
}
#: The gate runs one of this many parts of each sweep, on fixed seeds. `deep` runs each whole sweep on fresh seeds.
SWEEP_PARTS = 5
# `sync` writes out what the builds have left in the page cache, because the servers' own syncs would wait behind it.
INTEROP = "sync; CONCLAVE=$PWD/.build/release/conclave INTEROP_SWIFT_OPTIONS=--skip-build"

#: The checks beside the last release use an optimised build of it, which is made in this folder.
LAST_RELEASE_FOLDER = f".build/optimised-{LAST_RELEASE}"
BESIDE_LAST_RELEASE = f"{INTEROP} INTEROP_BEFORE=$PWD/{LAST_RELEASE_FOLDER}/.build/release"

STAGES = [
    Stage("scripts", "quick", "the linters of Python, shell, the workflow and the console, and the tests of this runner", [
        f".ci/linter ruff check --no-cache {TYPED_PYTHON} {TEST_PYTHON}",
        f".ci/linter mypy --strict --cache-dir .build/mypy --scripts-are-modules {TYPED_PYTHON}",
        f".ci/linter shellcheck {SHELL}",
        ".ci/linter actionlint .github/workflows/*.yml",
        "cd Sources/Server/CConclaveConsole/Page; ../../../../.ci/linter biome lint --error-on-warnings",
        "python3 -B .ci/test_stage_runner.py",
    ]),
    Stage("pages", "quick", "the links, tables, questions, messages, figures, lengths and versions of the documents", [
        ".ci/manual links tables questions messages figures lengths versions selftest",
    ]),
    Stage("format", "quick", "the formatting of all Swift files", [
        "swift format lint -s -r -p --configuration .swift-format Sources Recipes Benchmarks Tests Package.swift",
    ]),
    Stage("build", "quick", "the debug build with all tests; warnings and undeclared imports are errors", [
        ".ci/fast-malloc swift build --build-tests --explicit-target-dependency-import-check error",
    ]),
    Stage("demo", "quick", "the README's demo", ["swift run --skip-build conclave demo"], needs=["build"]),
    Stage("manual", "quick", "the examples of this manual and the last release's, DocC's links and the tool's page", [
        "CONCLAVE=$PWD/.build/debug/conclave .ci/manual examples released docc tool",
    ], needs=["build"]),
    Stage("tests", "quick", "all Swift tests, as the README runs them", [
        ("timeout --kill-after=10 1200 swift test --event-stream-output-path .build/tests.jsonl || "
         "{ status=$?; .ci/unfinished .build/tests.jsonl | tail -n 30; exit $status; }"),
    ], needs=["build"]),

    Stage("macos", "gate", "the libraries and the tool type-check for the oldest supported macOS", [
        ".ci/fast-malloc .ci/platforms macos conclave RecipesEmbedded RecipesTesting",
    ]),
    Stage("release", "gate", "the optimised build of the tool, the simulator and the benchmarks that stages run", [
        (f"CONCLAVE_BUILD_ONLY={RELEASE_PROGRAMS} "
         ".ci/fast-malloc swift build -c release -debug-info-format none --build-tests"),
    ]),
    Stage("micro", "gate", "instructions and allocations stay within their limits", [
        ".build/release/MicroBenchmarks check",
    ], needs=["release"]),
    Stage("sweeps", "gate", "the Swift tests that run many simulations, and check what happened in them", [
        "CONCLAVE_BUILD_ONLY=SweepTests swift test -c release --skip-build",
    ], needs=["release"]),
    Stage("simulations", "gate", "simulated clusters keep every promise, on fixed seeds", [
        *(f"{SIMULATE} {options} --seeds {seeds // SWEEP_PARTS}" for options, seeds in SWEEPS.items()),
        f"{SIMULATE} --recipes lock,group,services --profile absences --seeds 16",
        # In this run, attempts at a double barrier time out at a slow server.
        f"{SIMULATE} --replay 994 --profile none --recipes all --services --lines 1",
        # In this run, the next round of a double barrier opens while a member of the last round is still leaving.
        f"{SIMULATE} --replay 27 --profile disks --recipes all --services --lines 1",
        # In this run, a candidate's node is deleted between its last listing and its grant.
        (f"{SIMULATE} --replay 1565 --profile sessions --services --plain-locks --lines 1 "
         "--recipes lock,readWrite,semaphore,firstCome,boundedQueue,election"),
        # In this run, a claim is granted in the step in which its client closes the session.
        (f"{SIMULATE} --replay 669 --profile crashes --services --plain-locks --lines 1 "
         "--recipes lock,readWrite,semaphore,firstCome,boundedQueue,election"),
        # In this run, a session expires in the batch that creates its member's node.
        f"{SIMULATE} --replay 270103415934 --profile clocks --recipes all --lines 1",
        # In this run, an item's pause ends and another begins while an operator retries the item.
        f"{SIMULATE} --replay 227979290428 --profile sessions --recipes all --lines 1",
        # In this run, a newcomer without data has the id under which a newcomer of another rollout follows.
        f"{SIMULATE} --replay 6086 --profile everything --rollouts --lines 1",
        # In the first run, a client sends no write while the cluster heals. In the second, a follower lags behind its
        # leader when that one hangs.
        *(f"{SIMULATE} --replay {seed} --profile physics --lines 1" for seed in (892815719107, 892815724625)),
        # In these runs, many calls time out behind a slow holder.
        *(f"{SIMULATE} --recovery --replay {seed}" for seed in (2404, 2436, 25460, 42212, 270104080918)),
        # In these runs, a member that has run alone without a cluster id returns to its leader by a snapshot.
        *(f"{SIMULATE} --operator --replay {seed} --lines 1" for seed in (986186819444, 986186819827, 986186819881)),
        # In this run, a member that has caught up but never served leads a majority that was rolled back.
        f"{SIMULATE} --operator --replay 235985806471 --lines 1",
        f"{SIMULATE} --operator --enumerate 2",
    ], needs=["release"]),
    Stage("planted", "gate", "the simulator finds every planted bug", [
        f"{SIMULATE} --planted",
        f"{SIMULATE} --recipes --planted",
        f"{SIMULATE} --services --planted --seeds 125",
        f"{SIMULATE} --recovery --planted --seeds 16",
        f"{SIMULATE} --operator --planted --seeds 1000",
        f"{SIMULATE} --operator --enumerate 4 --planted",
    ], needs=["release"]),
    Stage("interop", "gate", "real processes beside Apache ZooKeeper, Curator and kazoo", [
        f"{INTEROP} Tests/Interop/run --jobs 3 --part fast",
    ], needs=["build", "release"], limit_minutes=45),

    Stage("service-bugs", "deep", "a user's test finds the bugs planted in a service, and accepts the correct service", [
        f"{PLANTED_SERVICE}/rates",
        f"{PLANTED_SERVICE}/correct",
        ("trap 'kill $(jobs -p)' EXIT; for _ in 1 2 3 4; do timeout 1200 sh -c 'while :; do :; done' & done; "
         f"{PLANTED_SERVICE}/correct"),
    ], needs=["build"], limit_minutes=45),
    Stage("test-seeds", "deep", "the tests on virtual time pass on fresh seeds, and one seed always gives one trace", [
        f"CONCLAVE_TEST_SEED=$SEED CONCLAVE_TEST_SEED_COUNT=10 swift test --skip-build {VIRTUAL_TESTS}",
        "CONCLAVE_TEST_SEED=$SEED .ci/steady-tests traces",
    ], needs=["build"], limit_minutes=45),
    Stage("full-tests", "deep", "all Swift tests with all the seeds and cases of which `swift test` takes a sample", [
        "CONCLAVE_TEST_EFFORT=full swift test --skip-build --skip PlantedServiceBugTests",
    ], needs=["build"], limit_minutes=30),
    Stage("frozen-tests", "deep", "all Swift tests beside two busy loops, while their process is frozen now and then", [
        ".ci/steady-tests freezes --seed $SEED",
    ], needs=["build"], limit_minutes=45),
    Stage("takeovers", "deep", "a lock or a leadership passes on in time after a signal or an outage", [
        f"{INTEROP} Tests/Interop/run stopped-leader dead-holder",
    ], needs=["release"]),
    Stage("embedded", "deep", "replicas that embed their ensemble fail over safely, and the page's procedures work", [
        # Without root, the checks would be skipped, which fails a run in which none has passed.
        f"{INTEROP} Tests/Interop/run --verbose embedded",
    ], needs=["release"]),
    Stage("overload", "deep", "recipes keep their throughput under overload, with many readers and with new keys", [
        f"{INTEROP} Tests/Interop/run overload many-readers new-keys",
    ], needs=["release"]),
    Stage("hand-over", "deep", "no addition under a contended lock is lost while the leader is killed 100 times", [
        f"{INTEROP} Tests/Interop/run --no-skips hand-over",
    ], needs=["release"]),
    Stage("job-outage", "deep", "an outage of ten minutes makes no dead letter, and retries begin on time", [
        f"{INTEROP} Tests/Interop/run job-outage job-retry",
    ], needs=["release"], limit_minutes=40),
    Stage("soak", "deep", "all recipes under timeouts, cancellations, expiries and failovers leave nothing behind", [
        f"{INTEROP} Tests/Interop/run soak",
    ], needs=["release"], limit_minutes=90),
    Stage("leadership", "deep", "a faulty leader is replaced, and short stalls cause no election", [
        "Benchmarks/leadership hangs -n 3",
        "Benchmarks/leadership steady -s 60",
    ], needs=["release"]),
    Stage("fresh-seeds", "deep", "simulations and generated inputs on seeds that no earlier run has tried", [
        *(f"{SIMULATE} {options} --first $SEED --seeds {seeds}" for options, seeds in SWEEPS.items()),
        f"{INTEROP} INTEROP_SEEDS=$SEED INTEROP_SEED=$SEED Tests/Interop/run --jobs 3 frames cron referee",
    ], needs=["release"], limit_minutes=60),
    Stage("sanitizer", "deep", "scopes in actors and with values that are not Sendable, under the thread sanitizer", [
        # Under the sanitizer, Swift's backtracer hangs after a crash.
        ("SWIFT_BACKTRACE=enable=no TSAN_OPTIONS=halt_on_error=1 "
         "swift test --package-path Tests/Compatibility/Scopes --scratch-path .build/scopes --sanitize=thread"),
    ], limit_minutes=15),
    Stage("socket-tests", "deep", "the tests of the recipes and the client on real sockets, under the thread sanitizer", [
        "mkdir -p .build; clang -Wall -Werror -fPIC -c .ci/sanitized_mutex.c -o .build/sanitized_mutex.o",
        ("SWIFT_BACKTRACE=enable=no CONCLAVE_TEST_SERVERS=bundled CONCLAVE_BUILD_ONLY=RecipesTests,ConclaveClientTests "
         "swift test --scratch-path .build/sanitized --sanitize=thread -Xlinker .build/sanitized_mutex.o "
         # The sanitizer slows a server so much that its clients would time out beside eleven other tests.
         "--no-parallel "
         # These tests ask the C library for the size of its heap, which the sanitizer replaces.
         "--skip 'ManyWaitersTests/(lock|writers|semaphore)'"),
    ], limit_minutes=60),
    Stage("stability", "deep", "slow links, load and CPU limits cause no election; a leader fails in every phase", [
        f"{INTEROP} Tests/Interop/run stability",
    ], needs=["release"]),
    Stage("slow-disks", "deep", "slow disks on all servers cost no lock, and no more elections than Apache has", [
        f"{INTEROP} Tests/Interop/run slow-disks",
    ], needs=["release"]),
    Stage("members", "deep", "rollouts of embedded members are rolled back, killed, and run by Kubernetes", [
        f"{INTEROP} Tests/Interop/run members-rollback members-kills members-statefulset",
    ], needs=["release"]),
    Stage("operator-steps", "deep", "every sequence of up to four operator steps on three members keeps its promises", [
        f"{SIMULATE} --operator --enumerate 4",
    ], needs=["release"], limit_minutes=45),
    Stage("interop-slow", "deep", "the checks with real processes that take longest", [
        f"{INTEROP} Tests/Interop/run --jobs 2 --part slow",
    ], needs=["build", "release"], limit_minutes=45),
    Stage("mixed-ensembles", "deep", "further ensembles with Apache's servers survive partitions, kills and restarts", [
        (f"{INTEROP} Tests/Interop/run --no-skips --jobs 3 partition quorum failover tls-mixed-rolling sasl-mixed-rolling "
         "modes-readonly admin-apache backup-quorum-apache mirror-apache"),
    ], needs=["release"], limit_minutes=45),
    Stage("large", "deep", "a million nodes delay no client, and 10,000 clients with TLS return at once", [
        f"{INTEROP} Tests/Interop/run --no-skips wide admin-large recipes-million search-million hostile-tls-rush",
    ], needs=["release"]),
    Stage("endurance", "deep", "a disk stalls for a minute, a member restarts 500 times, and no alert fires needlessly", [
        f"{INTEROP} Tests/Interop/run --no-skips peers-disk-minute restarts-500 alerts-ten-minutes",
    ], needs=["release"], limit_minutes=60),
    Stage("last-build", "deep", "the optimised build of the last release, from the git history", [
        (f"git cat-file -e {LAST_RELEASE} || {{ echo 'This stage needs the history: git fetch --unshallow'; exit 1; }}; "
         f"mkdir -p {LAST_RELEASE_FOLDER}; git archive {LAST_RELEASE} | tar -x -C {LAST_RELEASE_FOLDER}; "
         # Both releases' recipes are measured with the same loads.
         f"cp -r --parents Benchmarks/Kit/Recipes Benchmarks/RecipeLoad {LAST_RELEASE_FOLDER}; "
         "CONCLAVE_BUILD_ONLY=conclave,recipe-load,interop-holder,embedded-replica "
         f".ci/fast-malloc swift build -c release -debug-info-format none --package-path {LAST_RELEASE_FOLDER}"),
    ]),
    Stage("upgrade", "deep", "rolling upgrades from the last release, and recipes that both releases share", [
        f"{BESIDE_LAST_RELEASE} Tests/Interop/run --no-skips earlier",
    ], needs=["release", "last-build"]),
    Stage("last-release", "deep", "this build fails over as fast as the last release, and keeps up with it in overload", [
        f"{BESIDE_LAST_RELEASE} Tests/Interop/run --no-skips before",
    ], needs=["release", "last-build"], limit_minutes=60),

    Stage("integrations", "pre-release", "services that use Hummingbird, swift-log, swift-service-lifecycle and other packages", [
        "test -e /usr/include/sqlite3.h || { apt-get -qq update && apt-get -qq install libsqlite3-dev; }",
        # The package shares this one's build folder, where the modules that it needs are already compiled. SwiftPM
        # would take the other package's build plan for its own, so none may be left, before or after.
        ("trap 'rm -f .build/debug.yaml' EXIT; rm -f .build/debug.yaml; export CONCLAVE_HUMMINGBIRD=1; "
         f".ci/fast-malloc swift build --build-tests {INTEGRATIONS}; swift test --skip-build {INTEGRATIONS}; "
         f"CONCLAVE_MAIN_ACTOR=1 .ci/fast-malloc swift build {INTEGRATIONS}"),
    ], needs=["build"]),
    Stage("alerts", "pre-release", "promtool tests every alert rule, and Prometheus discovers the pods in Kubernetes", [
        f"{INTEROP} Tests/Interop/run --jobs 2 alerts-rules alerts-discovery",
    ], needs=["release"]),
    Stage("unusual-machine", "pre-release", "the tests, the demo and the benchmark in odd surroundings, with a Mac's traits", [
        ".ci/unusual-machine",
        ".ci/unusual-machine kqueue",
        ".ci/unusual-machine demo",
        "CONCLAVE_BUILD_ONLY=conclave-bench .ci/fast-malloc swift build -c release -debug-info-format none",
        ".ci/unusual-machine benchmark",
        ".ci/unusual-machine busy-benchmark",
    ], needs=["build", "release"], limit_minutes=45),
    Stage("swift-build", "pre-release", "the README's demo and all Swift tests with Swift Build, which is Xcode's engine", [
        f"{SWIFT_BUILD.format('run')} conclave demo",
        SWIFT_BUILD.format("test"),
    ], limit_minutes=60),
    Stage("platforms", "pre-release", "type-checks for macOS and musl, and a build as a dependency", [
        ".ci/fast-malloc .ci/platforms",
    ]),
    Stage("outside", "pre-release", "the README's service and the TLS example run, built from a git URL and from the archive", [
        "CONCLAVE=$PWD/.build/release/conclave .ci/fast-malloc .ci/outside",
    ], needs=["release"], limit_minutes=30),
    Stage("oldest-swift", "pre-release", "the build, all Swift tests and the first program with Swift 6.2", [
        ".ci/debian-swift x86-64",
    ], limit_minutes=45),
    Stage("arm64", "pre-release", "the demo, five modules' tests and a mixed ensemble on an emulated arm64 processor", [
        ".ci/debian-swift arm64",
        f"{INTEROP} Tests/Interop/run arm64",
    ], needs=["release"], limit_minutes=90),
    Stage("image", "pre-release", "buildah builds the Dockerfile, and Docker runs the image and the Compose file", [
        "Tests/Deployment/run image",
    ], limit_minutes=75),
    Stage("systemd", "pre-release", "apt installs the Debian package, and systemd starts, reloads, kills and stops its service", [
        "OBJECTS=.build/release/conclave.product/Objects.LinkFileList Tests/Deployment/run systemd",
    ], needs=["release"], limit_minutes=60),
    Stage("kubernetes", "pre-release", "the manifests and the manual's procedures, with the real API server and controllers", [
        f"{INTEROP} Tests/Interop/run --jobs 2 kube",
    ], needs=["release"]),
    Stage("logins", "pre-release", "clients log in through a real Kerberos KDC, and kazoo's tests of TLS and SASL pass", [
        f"{INTEROP} Tests/Interop/run --no-skips --jobs 2 kerberos suite-kazoo",
    ], needs=["build", "release"]),
    Stage("console", "pre-release", "a browser opens every view of the console, and other sites cannot use it", [
        f"{INTEROP} Tests/Interop/run --no-skips console-views console-foreign",
    ], needs=["release"]),
    Stage("applications", "pre-release", "ClickHouse, Patroni, Spark, Flink and Hadoop keep working while servers are killed", [
        f"{INTEROP} Tests/Interop/run --no-skips program",
    ], needs=["release"]),
    Stage("calibration", "pre-release", "the comparison of failover times fails for a planted slowdown, and not by chance", [
        f"{INTEROP} Tests/Interop/run --no-skips calibration",
    ], needs=["release"], limit_minutes=150),
    Stage("fuzz", "pre-release", "libFuzzer tries the parsers of certificates, key stores, logins and HTTP for two minutes", [
        "Tests/Fuzz/run 120",
    ]),
]

if __name__ == "__main__":
    os.environ["CONCLAVE_WARNINGS_AS_ERRORS"] = "1"
    os.environ["CONCLAVE_WHOLE_MODULE_TESTS"] = "1"
    # With this variable, `swift test` would silently run only a part of the tests.
    os.environ.pop("CONCLAVE_BUILD_ONLY", None)
    # Tests/Interop/run installs kazoo into this virtual environment, and some benchmarks need it too.
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    os.environ["PATH"] = f"{cache / 'conclave/python/bin'}{os.pathsep}{os.environ['PATH']}"
    sys.exit(main(STAGES, ROOT))
