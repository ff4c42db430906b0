// swift-tools-version: 6.2
import PackageDescription

// Warnings are errors only on request. Xcode passes the conflicting `-suppress-warnings` to dependencies, and a warning
// from a newer compiler must not break a user's build.
let warnings: [SwiftSetting] =
    Context.environment["CONCLAVE_WARNINGS_AS_ERRORS"] == "1" ? [.treatAllWarnings(as: .error)] : []
let strict: [SwiftSetting] =
    [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    ] + warnings

// A target is named after its folder, unless it is `named` otherwise. It `uses` the targets that it imports, whose
// names are separated by spaces and lack the prefix `Conclave`.
func folder(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }

func targets(_ names: String) -> [Target.Dependency] { names.split(separator: " ").map { .byName(name: String($0)) } }

func library(_ path: String, named: String? = nil, uses: String = "", exclude: [String] = []) -> Target {
    .target(
        name: named ?? folder(path), dependencies: targets(uses), path: path, exclude: exclude, swiftSettings: strict)
}

func pure(_ path: String, uses: String = "", exclude: [String] = [], settings: [SwiftSetting] = []) -> Target {
    .target(
        name: folder(path), dependencies: targets(uses), path: path, exclude: exclude,
        swiftSettings: strict + [.strictMemorySafety()] + settings)
}

func program(_ path: String, named: String, uses: String = "", exclude: [String] = []) -> Target {
    .executableTarget(name: named, dependencies: targets(uses), path: path, exclude: exclude, swiftSettings: strict)
}

func tests(_ path: String, uses: String, exclude: [String] = []) -> Target {
    .testTarget(name: folder(path), dependencies: targets(uses), path: path, exclude: exclude, swiftSettings: strict)
}

let libraries = ["Recipes", "RecipesEmbedded", "RecipesTesting", "ConclaveClient", "ConclaveServer"]
let tools = ["conclave", "conclave-load", "recipe-load", "conclave-bench"]
let package = Package(
    name: "conclave",
    platforms: [.macOS(.v15)],
    products: libraries.map { .library(name: $0, targets: [$0]) } + tools.map { .executable(name: $0, targets: [$0]) },
    targets: [
        // Pure modules: no clock, lock, task, file or socket.
        pure("Sources/Base/ConclaveCore", settings: [.enableExperimentalFeature("Lifetimes")]),
        pure("Sources/Base/ConclaveWire", uses: "Core"),
        pure("Sources/Tool/ConclaveArguments", uses: "Core"),
        pure("Sources/Base/RecipeLayouts", uses: "Core"),
        pure("Sources/Base/ConclaveIdentity", uses: "Core"),
        pure("Sources/Server/ConclaveTree", uses: "Core Identity Storage Wire", exclude: ["README.md"]),
        pure("Sources/Server/ConclaveStorage", uses: "Core Wire", exclude: ["README.md"]),
        pure("Sources/Client/ConclaveSession", uses: "Core Identity Wire"),
        pure("Sources/Server/ConclaveConsensus", uses: "Core Storage Wire", exclude: ["README.md"]),
        pure("Sources/Server/ConclaveReplica", uses: "Consensus Core Identity Storage Tree Wire"),
        pure("Sources/Server/ConclaveBackup", uses: "Core RecipeLayouts Replica Storage Tree Wire"),
        pure("Sources/Server/ConclaveStartup", uses: "Backup Consensus Core Replica Storage Tree"),

        // I/O modules: threads, sockets, files and clocks.
        library("Sources/Platform/ConclaveLibC"),
        .target(name: "CConclavePlatform", path: "Sources/Platform/CConclavePlatform"),
        library("Sources/Platform/ConclaveSystem", uses: "CConclavePlatform Core LibC"),
        .target(name: "CConclaveSecurity", path: "Sources/Platform/CConclaveSecurity"),
        library("Sources/Platform/ConclaveKerberos", uses: "CConclaveSecurity Core Identity System"),
        library("Sources/Platform/ConclaveTLS", uses: "CConclaveSecurity Core Identity System"),
        library("Sources/Platform/ConclaveTransport", uses: "Core Identity System TLS"),
        library("Sources/Client/ConclaveClient", uses: "Core Identity Kerberos Session System TLS Transport Wire"),
        .target(name: "CConclaveConsole", path: "Sources/Server/CConclaveConsole", exclude: ["Page"]),
        library(
            "Sources/Server/ConclaveAdmin",
            uses: "CConclaveConsole Consensus Core Identity RecipeLayouts Replica Storage System TLS Transport Tree "
                + "Wire"),
        library(
            "Sources/Server/ConclaveServer",
            uses: "Admin Consensus Core Identity Kerberos Replica Startup Storage System TLS Transport Tree Wire"),

        // The recipes and the tool.
        library("Recipes", uses: "Client Core RecipeLayouts System", exclude: ["README.md"]),
        library(
            "Sources/Client/RecipesEmbedded",
            uses: "Client Consensus Core Recipes Server Session Storage System Wire"),
        program("Sources/Examples/EmbeddedService", named: "embedded-service", uses: "RecipesEmbedded"),
        library("Sources/Client/RecipesTesting", uses: "Client Core Server Session System"),
        library("Sources/Tool/ConclaveMirror", uses: "Client Core Recipes"),
        library(
            "Sources/Tool/ConclaveCommandKit",
            uses: "Admin Arguments Backup Client Consensus Core Identity LibC Mirror RecipeLayouts Recipes Replica "
                + "Server Session Startup Storage System TLS Transport Wire"),
        program("Sources/Tool/ConclaveCommand", named: "conclave", uses: "CommandKit"),

        // Benchmarks.
        library(
            "Benchmarks/Kit", named: "BenchmarkKit", uses: "Client Core Identity Recipes System TLS Wire"),
        program("Benchmarks/Load", named: "conclave-load", uses: "Arguments BenchmarkKit Core System"),
        program("Benchmarks/RecipeLoad", named: "recipe-load", uses: "Arguments BenchmarkKit Client"),
        program(
            "Benchmarks/Bench", named: "conclave-bench",
            uses: "Arguments BenchmarkKit Client CommandKit Core System"),
        program(
            "Benchmarks/Micro", named: "MicroBenchmarks",
            uses: "Arguments BenchmarkKit CBenchmarkCounting Consensus Core LibC Recipes Replica Session Storage "
                + "System Tree Wire", exclude: ["thresholds.txt"]),
        .target(name: "CBenchmarkCounting", path: "Benchmarks/Counting"),

        // Tests, and what they share.
        pure("Tests/Simulation/ConclaveSimulator", uses: "Core", exclude: ["README.md"]),
        library("Tests/Support/WireFixtures", uses: "Core Storage Wire"),
        library("Tests/Support/TestLanes", uses: "LibC System"),
        library("Tests/Support/TestFixtures", uses: "CConclavePlatform Client Core LibC Server System TestLanes Wire"),
        library(
            "Tests/Support/VirtualTime",
            uses: "Client Core LibC Replica Server Session Simulator Storage System TestLanes Tree Wire"),
        library("Tests/Support/TransportFixtures", uses: "TestLanes Transport"),
        library("Tests/Support/ToolFixtures", uses: "CommandKit"),
        tests("Tests/Base/ConclaveCoreTests", uses: "Core"),
        tests("Tests/Base/ConclaveWireTests", uses: "Consensus Core Storage Wire WireFixtures"),
        tests("Tests/Server/ConclaveTreeTests", uses: "Core Storage Tree WireFixtures"),
        tests("Tests/Server/ConclaveStorageTests", uses: "Core Simulator Storage TestLanes Wire"),
        tests("Tests/Client/ConclaveSessionTests", uses: "Core Identity Session Wire WireFixtures"),
        tests("Tests/Server/ConclaveConsensusTests", uses: "Consensus Core Storage TestLanes Wire"),
        tests(
            "Tests/Server/ConclaveReplicaTests",
            uses: "Backup Consensus Core Identity Replica Simulator Startup Storage TestLanes Tree Wire"),
        tests("Tests/Platform/ConclaveSystemTests", uses: "Core System TestLanes"),
        tests("Tests/Platform/ConclaveTransportTests", uses: "Core System TestLanes Transport TransportFixtures"),
        tests(
            "Tests/Client/ConclaveClientTests",
            uses: "Client Core Server System TestFixtures TestLanes Transport VirtualTime Wire WireFixtures"),
        tests(
            "Tests/Server/ConclaveServerTests",
            uses: "Admin Client Consensus Core LibC RecipeLayouts Recipes Replica Server Storage System TestFixtures "
                + "TestLanes Transport Tree Wire"),
        tests(
            "Tests/Platform/SecurityTests",
            uses: "Admin Client CommandKit Consensus Core Identity Kerberos Replica Server System TestFixtures "
                + "TestLanes TLS ToolFixtures Transport TransportFixtures Tree Wire"),
        tests(
            "Tests/Client/RecipesTests",
            uses: "Client Core RecipeLayouts Recipes Server System TestFixtures TestLanes VirtualTime Wire "
                + "WireFixtures"),
        tests(
            "Tests/Client/RecipesTestingTests",
            uses: "Client Core Recipes RecipesTesting System TestFixtures TestLanes"),
        tests(
            "Tests/Client/RecipeCallTests", uses: "Client Core Recipes System TestLanes VirtualTime",
            exclude: ["README.md"]),
        tests("Tests/Client/RecipesEmbeddedTests", uses: "Consensus RecipesEmbedded Server System TestLanes"),
        tests(
            "Tests/Tool/ConclaveCommandTests",
            uses: "Admin Arguments Backup Client CommandKit conclave Core Mirror Recipes Server System TestFixtures "
                + "TestLanes ToolFixtures"),
        pure(
            "Tests/Simulation/ClusterSimulation",
            uses: "Backup Consensus Core Identity Replica Session Simulator Startup Storage Tree Wire",
            exclude: ["Enumeration/README.md", "Exploration/README.md", "Specification/README.md"]),
        library(
            "Tests/Simulation/RecipeSimulation",
            uses: "Client ClusterSimulation Core Mirror RecipeLayouts Recipes Replica Session Simulator Storage "
                + "System Tree Wire", exclude: ["README.md"]),
        program(
            "Tests/Simulation/Simulate", named: "simulate",
            uses: "Arguments ClusterSimulation RecipeSimulation Simulator"),
        tests(
            "Tests/Simulation/SweepTests",
            uses: "BenchmarkKit Client ClusterSimulation Core RecipeLayouts Recipes RecipeSimulation simulate "
                + "Simulator TestLanes VirtualTime Wire"),
        tests(
            "Tests/Simulation/SimulationTests",
            uses: "ClusterSimulation Consensus Core RecipeSimulation Simulator TestLanes Wire"),
        tests(
            "Tests/Tool/BenchmarkTests",
            uses: "Arguments BenchmarkKit conclave-bench Core Server System TestLanes TLS Wire WireFixtures"),
        program("Tests/Interop/swift", named: "interop-holder", uses: "Recipes"),
        program("Tests/Interop/services/LockHolder", named: "lock-holder", uses: "LibC Recipes"),
        program("Tests/Interop/services/FirstService", named: "first-service", uses: "Recipes"),
        program("Tests/Interop/services/NamedReplica", named: "named-replica", uses: "Recipes"),
        program("Tests/Interop/services/EmbeddedReplica", named: "embedded-replica", uses: "RecipesEmbedded"),
        program("Tests/Rules/TypeSizes", named: "type-sizes"),
        tests("Tests/Rules/TidyTests", uses: "TestLanes type-sizes"),
    ]
)

// Restore the prefix that `uses` leaves out.
let declared = Set(package.targets.map(\.name))
for target in package.targets {
    for case (let index, .byNameItem(let name, _)) in target.dependencies.enumerated() where !declared.contains(name) {
        target.dependencies[index] = .byName(name: "Conclave" + name)
    }
}

// SwiftPM builds every test target before it runs one. `.ci/test` and `.ci/run` therefore name the targets that they
// need in this variable, separated by commas, and the package shrinks to those targets and their dependencies.
if let names = Context.environment["CONCLAVE_BUILD_ONLY"], !names.isEmpty {
    var needed: Set<String> = []
    var unvisited = names.split(separator: ",").map(String.init)
    while let name = unvisited.popLast() {
        guard needed.insert(name).inserted else { continue }
        guard let target = package.targets.first(where: { $0.name == name }) else {
            preconditionFailure("CONCLAVE_BUILD_ONLY names \(name), which is no target")
        }
        for case .byNameItem(let dependency, _) in target.dependencies { unvisited.append(dependency) }
    }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { !needed.contains($0.name) }
} else {
    // These tests need an optimised build, so only `.ci/test SweepTests` and the stage `sweeps` run them.
    package.targets.removeAll { $0.name == "SweepTests" }
}

// A clean build is faster if it compiles each test target as a whole, so `.ci/run` asks for that. It cannot be the
// default, because Swift Build, which is Xcode's engine, then misses the dependency files that it expects. Without
// `-num-threads`, the compiler omits the object files that SwiftPM expects.
if Context.environment["CONCLAVE_WHOLE_MODULE_TESTS"] == "1" {
    let wholeModule = [
        "-whole-module-optimization", "-num-threads", "2", "-disable-batch-mode", "-no-emit-module-separately-wmo",
    ]
    for target in package.targets where target.isTest {
        target.swiftSettings?.append(.unsafeFlags(wholeModule, .when(configuration: .debug)))
    }
}

// A release build tries many seeds quickly. It leaves the tests themselves unoptimised, because Swift 6.3 miscompiles
// `TaskLocal.withValue` for a closure such as `ClientStep.observer`, which only tests bind.
for target in package.targets where target.isTest && target.name != "SweepTests" {
    target.swiftSettings?.append(.unsafeFlags(["-Onone"], .when(configuration: .release)))
}
