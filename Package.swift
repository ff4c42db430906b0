// swift-tools-version: 6.2
import PackageDescription

// Warnings are errors only on request. Xcode passes the conflicting `-suppress-warnings` to dependencies, and a warning
// from a newer compiler must not break a user's build.
let warnings: [SwiftSetting] =
    Context.environment["CONCLAVE_WARNINGS_AS_ERRORS"] == "1" ? [.treatAllWarnings(as: .error)] : []
let language: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]
let strict = language + warnings
let pure: [SwiftSetting] = strict + [.strictMemorySafety()]

let package = Package(
    name: "conclave",
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "Recipes", targets: ["Recipes"]),
        .library(name: "RecipesEmbedded", targets: ["RecipesEmbedded"]),
        .library(name: "RecipesTesting", targets: ["RecipesTesting"]),
        .library(name: "ConclaveClient", targets: ["ConclaveClient"]),
        .library(name: "ConclaveServer", targets: ["ConclaveServer"]),
        .executable(name: "conclave", targets: ["conclave"]),
        .executable(name: "conclave-load", targets: ["conclave-load"]),
        .executable(name: "recipe-load", targets: ["recipe-load"]),
        .executable(name: "conclave-bench", targets: ["conclave-bench"]),
    ],
    targets: [
        // The pure ring: no clock, lock, task, file or socket.
        .target(
            name: "ConclaveCore", path: "Sources/Base/ConclaveCore",
            swiftSettings: pure + [.enableExperimentalFeature("Lifetimes")]),
        .target(
            name: "ConclaveWire", dependencies: ["ConclaveCore"], path: "Sources/Base/ConclaveWire", swiftSettings: pure
        ),
        .target(
            name: "ConclaveArguments", dependencies: ["ConclaveCore"], path: "Sources/Tool/ConclaveArguments",
            swiftSettings: pure),
        .target(
            name: "RecipeLayouts", dependencies: ["ConclaveCore"], path: "Sources/Base/RecipeLayouts",
            swiftSettings: pure),
        .target(
            name: "ConclaveIdentity", dependencies: ["ConclaveCore"], path: "Sources/Base/ConclaveIdentity",
            swiftSettings: pure),
        .target(
            name: "ConclaveTree", dependencies: ["ConclaveCore", "ConclaveIdentity", "ConclaveWire"],
            path: "Sources/Server/ConclaveTree",
            exclude: ["README.md"], swiftSettings: pure),
        .target(
            name: "ConclaveStorage", dependencies: ["ConclaveCore", "ConclaveWire"],
            path: "Sources/Server/ConclaveStorage", exclude: ["README.md"],
            swiftSettings: pure),
        .target(
            name: "ConclaveSession", dependencies: ["ConclaveCore", "ConclaveIdentity", "ConclaveWire"],
            path: "Sources/Client/ConclaveSession",
            swiftSettings: pure),
        .target(
            name: "ConclaveConsensus", dependencies: ["ConclaveCore", "ConclaveWire"],
            path: "Sources/Server/ConclaveConsensus", exclude: ["README.md"],
            swiftSettings: pure),
        .target(
            name: "ConclaveReplica",
            dependencies: [
                "ConclaveCore", "ConclaveWire", "ConclaveTree", "ConclaveStorage", "ConclaveConsensus",
                "ConclaveIdentity",
            ], path: "Sources/Server/ConclaveReplica",
            swiftSettings: pure),
        .target(
            name: "ConclaveBackup",
            dependencies: [
                "ConclaveCore", "ConclaveWire", "ConclaveTree", "ConclaveStorage", "ConclaveReplica", "RecipeLayouts",
            ], path: "Sources/Server/ConclaveBackup",
            swiftSettings: pure),
        .target(
            name: "ConclaveStartup",
            dependencies: [
                "ConclaveCore", "ConclaveWire", "ConclaveTree", "ConclaveStorage", "ConclaveConsensus",
                "ConclaveReplica", "ConclaveBackup",
            ], path: "Sources/Server/ConclaveStartup",
            swiftSettings: pure),

        // The I/O ring: threads, sockets, files, clocks.
        .target(name: "ConclaveLibC", path: "Sources/Platform/ConclaveLibC", swiftSettings: strict),
        .target(name: "CConclavePlatform", path: "Sources/Platform/CConclavePlatform"),
        .target(
            name: "ConclaveSystem", dependencies: ["ConclaveLibC", "ConclaveCore", "CConclavePlatform"],
            path: "Sources/Platform/ConclaveSystem", swiftSettings: strict),
        .target(name: "CConclaveSecurity", path: "Sources/Platform/CConclaveSecurity"),
        .target(
            name: "ConclaveKerberos",
            dependencies: ["ConclaveCore", "ConclaveIdentity", "ConclaveSystem", "CConclaveSecurity"],
            path: "Sources/Platform/ConclaveKerberos",
            swiftSettings: strict),
        .target(
            name: "ConclaveTLS",
            dependencies: ["ConclaveCore", "ConclaveIdentity", "ConclaveSystem", "CConclaveSecurity"],
            path: "Sources/Platform/ConclaveTLS",
            swiftSettings: strict),
        .target(
            name: "ConclaveTransport",
            dependencies: ["ConclaveCore", "ConclaveIdentity", "ConclaveSystem", "ConclaveTLS"],
            path: "Sources/Platform/ConclaveTransport", swiftSettings: strict),
        .target(
            name: "ConclaveClient",
            dependencies: [
                "ConclaveCore", "ConclaveWire", "ConclaveSession", "ConclaveSystem", "ConclaveTransport",
                "ConclaveIdentity", "ConclaveTLS", "ConclaveKerberos",
            ], path: "Sources/Client/ConclaveClient",
            swiftSettings: strict),
        .target(name: "CConclaveConsole", path: "Sources/Server/CConclaveConsole", exclude: ["Page"]),
        .target(
            name: "ConclaveAdmin",
            dependencies: [
                "CConclaveConsole", "ConclaveCore", "ConclaveWire", "ConclaveTree", "ConclaveConsensus",
                "ConclaveReplica", "ConclaveStorage", "ConclaveSystem", "ConclaveTransport", "ConclaveIdentity",
                "ConclaveTLS", "RecipeLayouts",
            ], path: "Sources/Server/ConclaveAdmin",
            swiftSettings: strict),
        .target(
            name: "ConclaveServer",
            dependencies: [
                "ConclaveAdmin", "ConclaveCore", "ConclaveWire", "ConclaveTree", "ConclaveConsensus", "ConclaveReplica",
                "ConclaveStorage", "ConclaveSystem", "ConclaveTransport", "ConclaveIdentity", "ConclaveTLS",
                "ConclaveKerberos", "ConclaveStartup",
            ], path: "Sources/Server/ConclaveServer",
            swiftSettings: strict),

        // The public API and the tool.
        .target(
            name: "Recipes", dependencies: ["RecipeLayouts", "ConclaveCore", "ConclaveSystem", "ConclaveClient"],
            path: "Recipes",
            exclude: ["README.md"],
            swiftSettings: strict),
        .target(
            name: "RecipesEmbedded",
            dependencies: [
                "ConclaveCore", "ConclaveSession", "ConclaveSystem", "ConclaveClient", "ConclaveServer", "Recipes",
                "ConclaveConsensus", "ConclaveWire",
            ], path: "Sources/Client/RecipesEmbedded",
            swiftSettings: strict),
        .executableTarget(
            name: "embedded-service", dependencies: ["RecipesEmbedded"], path: "Sources/Examples/EmbeddedService",
            swiftSettings: strict),
        .target(
            name: "RecipesTesting",
            dependencies: ["ConclaveCore", "ConclaveSession", "ConclaveSystem", "ConclaveClient", "ConclaveServer"],
            path: "Sources/Client/RecipesTesting",
            swiftSettings: strict),
        .target(
            name: "ConclaveMirror", dependencies: ["ConclaveCore", "ConclaveClient", "Recipes"],
            path: "Sources/Tool/ConclaveMirror", swiftSettings: strict),
        .target(
            name: "ConclaveCommandKit",
            dependencies: [
                "ConclaveLibC", "ConclaveArguments", "ConclaveBackup", "ConclaveStartup", "ConclaveReplica",
                "ConclaveAdmin",
                "RecipeLayouts",
                "ConclaveCore", "ConclaveWire", "ConclaveStorage", "ConclaveSystem", "ConclaveClient", "ConclaveServer",
                "Recipes", "ConclaveIdentity", "ConclaveTLS", "ConclaveSession", "ConclaveTransport", "ConclaveMirror",
            ], path: "Sources/Tool/ConclaveCommandKit",
            swiftSettings: strict),
        .executableTarget(
            name: "conclave", dependencies: ["ConclaveCommandKit"], path: "Sources/Tool/ConclaveCommand",
            swiftSettings: strict),

        // Benchmarks.
        .target(
            name: "BenchmarkKit",
            dependencies: [
                "ConclaveCore", "ConclaveWire", "ConclaveSystem", "ConclaveClient", "Recipes", "ConclaveIdentity",
                "ConclaveTLS",
            ],
            path: "Benchmarks/Kit", swiftSettings: strict),
        .executableTarget(
            name: "conclave-load",
            dependencies: ["ConclaveArguments", "BenchmarkKit", "ConclaveCore", "ConclaveSystem"],
            path: "Benchmarks/Load", swiftSettings: strict),
        .executableTarget(
            name: "recipe-load", dependencies: ["ConclaveArguments", "BenchmarkKit", "ConclaveClient"],
            path: "Benchmarks/RecipeLoad",
            swiftSettings: strict),
        .executableTarget(
            name: "conclave-bench",
            dependencies: [
                "ConclaveArguments", "BenchmarkKit", "ConclaveCore", "ConclaveSystem", "ConclaveClient",
                "ConclaveCommandKit",
            ],
            path: "Benchmarks/Bench", swiftSettings: strict),
        .executableTarget(
            name: "MicroBenchmarks",
            dependencies: [
                "ConclaveLibC", "ConclaveArguments", "BenchmarkKit", "CBenchmarkCounting", "ConclaveCore",
                "ConclaveWire",
                "ConclaveTree", "ConclaveStorage", "ConclaveConsensus", "ConclaveReplica", "ConclaveSession",
                "ConclaveSystem", "ConclaveClient", "Recipes",
            ],
            path: "Benchmarks/Micro", exclude: ["thresholds.txt"], swiftSettings: strict),
        .target(name: "CBenchmarkCounting", path: "Benchmarks/Counting"),

        // Tests, and what they share.
        .target(
            name: "ConclaveSimulator", dependencies: ["ConclaveCore"], path: "Tests/Simulation/ConclaveSimulator",
            exclude: ["README.md"],
            swiftSettings: pure),
        .target(
            name: "WireFixtures", dependencies: ["ConclaveCore", "ConclaveWire"], path: "Tests/Support/WireFixtures",
            swiftSettings: strict),
        .target(
            name: "TestLanes", dependencies: ["ConclaveLibC", "ConclaveSystem"], path: "Tests/Support/TestLanes",
            swiftSettings: strict),
        .target(
            name: "TestFixtures",
            dependencies: [
                "ConclaveLibC", "ConclaveCore", "ConclaveWire", "ConclaveSystem", "ConclaveClient", "ConclaveServer",
                "TestLanes", "CConclavePlatform",
            ], path: "Tests/Support/TestFixtures",
            swiftSettings: strict),
        .target(
            name: "VirtualTime",
            dependencies: [
                "ConclaveLibC", "ConclaveCore", "ConclaveWire", "ConclaveSystem", "ConclaveSession", "ConclaveClient",
                "ConclaveTree", "ConclaveStorage", "ConclaveReplica", "ConclaveServer", "ConclaveSimulator",
                "TestLanes",
            ], path: "Tests/Support/VirtualTime",
            swiftSettings: strict),
        .target(
            name: "TransportFixtures", dependencies: ["ConclaveTransport", "TestLanes"],
            path: "Tests/Support/TransportFixtures", swiftSettings: strict),
        .target(
            name: "ToolFixtures", dependencies: ["ConclaveCommandKit"], path: "Tests/Support/ToolFixtures",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveCoreTests", dependencies: ["ConclaveCore"], path: "Tests/Base/ConclaveCoreTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveWireTests", dependencies: ["ConclaveCore", "ConclaveWire", "WireFixtures"],
            path: "Tests/Base/ConclaveWireTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveTreeTests", dependencies: ["ConclaveCore", "ConclaveWire", "WireFixtures", "ConclaveTree"],
            path: "Tests/Server/ConclaveTreeTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveStorageTests",
            dependencies: ["ConclaveCore", "ConclaveWire", "ConclaveStorage", "ConclaveSimulator", "TestLanes"],
            path: "Tests/Server/ConclaveStorageTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveSessionTests",
            dependencies: ["ConclaveCore", "ConclaveIdentity", "ConclaveWire", "WireFixtures", "ConclaveSession"],
            path: "Tests/Client/ConclaveSessionTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveConsensusTests",
            dependencies: ["ConclaveCore", "ConclaveWire", "ConclaveConsensus", "TestLanes"],
            path: "Tests/Server/ConclaveConsensusTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveReplicaTests",
            dependencies: [
                "ConclaveBackup", "ConclaveStartup", "ConclaveCore", "ConclaveWire", "ConclaveTree", "ConclaveStorage",
                "ConclaveConsensus", "ConclaveReplica", "ConclaveIdentity", "ConclaveSimulator", "TestLanes",
            ], path: "Tests/Server/ConclaveReplicaTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveSystemTests", dependencies: ["ConclaveCore", "ConclaveSystem", "TestLanes"],
            path: "Tests/Platform/ConclaveSystemTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveTransportTests",
            dependencies: ["TransportFixtures", "ConclaveCore", "ConclaveSystem", "ConclaveTransport", "TestLanes"],
            path: "Tests/Platform/ConclaveTransportTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveClientTests",
            dependencies: [
                "ConclaveCore", "ConclaveWire", "WireFixtures", "ConclaveSystem", "ConclaveTransport", "ConclaveClient",
                "ConclaveServer", "TestLanes", "TestFixtures", "VirtualTime",
            ], path: "Tests/Client/ConclaveClientTests",
            swiftSettings: strict),
        .testTarget(
            name: "ConclaveServerTests",
            dependencies: [
                "ConclaveLibC", "TestFixtures", "ConclaveAdmin", "RecipeLayouts", "ConclaveCore", "ConclaveWire",
                "ConclaveConsensus",
                "ConclaveReplica", "ConclaveSystem", "ConclaveTransport", "ConclaveClient", "ConclaveServer",
                "TestLanes", "ConclaveTree", "Recipes",
            ], path: "Tests/Server/ConclaveServerTests",
            swiftSettings: strict),
        .testTarget(
            name: "SecurityTests",
            dependencies: [
                "TransportFixtures", "ToolFixtures", "ConclaveAdmin", "ConclaveCore", "ConclaveWire",
                "ConclaveIdentity", "ConclaveConsensus", "ConclaveReplica", "ConclaveSystem", "ConclaveTLS",
                "ConclaveTransport", "ConclaveClient", "ConclaveServer", "ConclaveCommandKit", "TestLanes",
                "TestFixtures", "ConclaveKerberos", "ConclaveTree",
            ], path: "Tests/Platform/SecurityTests",
            swiftSettings: strict),
        .testTarget(
            name: "RecipesTests",
            dependencies: [
                "RecipeLayouts", "ConclaveCore", "ConclaveWire", "WireFixtures", "ConclaveSystem", "ConclaveClient",
                "ConclaveServer", "Recipes", "TestLanes", "TestFixtures", "VirtualTime",
            ], path: "Tests/Client/RecipesTests",
            swiftSettings: strict),
        .testTarget(
            name: "RecipesTestingTests",
            dependencies: [
                "ConclaveCore", "ConclaveSystem", "ConclaveSession", "ConclaveClient", "Recipes", "RecipesTesting",
                "ReleasedProgram", "TestFixtures", "TestLanes",
            ], path: "Tests/Client/RecipesTestingTests",
            swiftSettings: strict),
        .testTarget(
            name: "RecipeCallTests",
            dependencies: ["ConclaveCore", "ConclaveSystem", "ConclaveClient", "Recipes", "TestLanes", "VirtualTime"],
            path: "Tests/Client/RecipeCallTests", exclude: ["README.md"], swiftSettings: strict),
        .testTarget(
            name: "RecipesEmbeddedTests",
            dependencies: ["ConclaveConsensus", "ConclaveServer", "ConclaveSystem", "RecipesEmbedded", "TestLanes"],
            path: "Tests/Client/RecipesEmbeddedTests", swiftSettings: strict),
        // This target is built like a user's program: it sees only public names, and uses the default settings.
        .target(
            name: "ReleasedProgram",
            dependencies: ["ConclaveCore", "ConclaveClient", "ConclaveServer", "Recipes", "RecipesTesting"],
            path: "Tests/Compatibility/ReleasedProgram", packageAccess: false),
        .testTarget(
            name: "ConclaveCommandTests",
            dependencies: [
                "conclave", "ToolFixtures", "ConclaveArguments", "ConclaveBackup", "ConclaveAdmin", "ConclaveCore",
                "ConclaveSystem", "ConclaveClient", "ConclaveServer", "ConclaveCommandKit", "Recipes", "TestLanes",
                "TestFixtures", "ConclaveMirror",
            ], path: "Tests/Tool/ConclaveCommandTests",
            swiftSettings: strict),
        .target(
            name: "ClusterSimulation",
            dependencies: [
                "ConclaveCore", "ConclaveWire", "ConclaveTree", "ConclaveStorage", "ConclaveSession",
                "ConclaveConsensus", "ConclaveReplica", "ConclaveSimulator", "ConclaveIdentity", "ConclaveBackup",
                "ConclaveStartup",
            ],
            path: "Tests/Simulation/ClusterSimulation",
            exclude: ["Enumeration/README.md", "Exploration/README.md", "Specification/README.md"],
            swiftSettings: pure),
        .target(
            name: "RecipeSimulation",
            dependencies: [
                "RecipeLayouts", "ConclaveCore", "ConclaveWire", "ConclaveSession", "ConclaveSystem", "ConclaveClient",
                "Recipes", "ConclaveTree", "ConclaveStorage", "ConclaveReplica", "ConclaveSimulator",
                "ClusterSimulation", "ConclaveMirror",
            ],
            path: "Tests/Simulation/RecipeSimulation", exclude: ["README.md"], swiftSettings: strict),
        .executableTarget(
            name: "simulate",
            dependencies: ["ConclaveArguments", "ConclaveSimulator", "ClusterSimulation", "RecipeSimulation"],
            path: "Tests/Simulation/Simulate", swiftSettings: strict),
        .testTarget(
            name: "SweepTests",
            dependencies: [
                "simulate", "ConclaveCore", "ConclaveSimulator", "ClusterSimulation", "RecipeSimulation", "TestLanes",
                "BenchmarkKit", "ConclaveClient", "ConclaveWire", "Recipes", "VirtualTime",
            ], path: "Tests/Simulation/SweepTests",
            swiftSettings: strict),
        .testTarget(
            name: "SimulationTests",
            dependencies: [
                "ConclaveCore", "ConclaveWire", "ConclaveSimulator", "ClusterSimulation",
                "RecipeSimulation", "TestLanes",
            ], path: "Tests/Simulation/SimulationTests",
            swiftSettings: strict),
        .testTarget(
            name: "BenchmarkTests",
            dependencies: [
                "ConclaveArguments", "BenchmarkKit", "conclave-bench", "ConclaveTLS", "ConclaveCore", "ConclaveWire",
                "WireFixtures", "ConclaveSystem", "ConclaveServer", "TestLanes",
            ], path: "Tests/Tool/BenchmarkTests",
            swiftSettings: strict),
        .executableTarget(
            name: "interop-holder", dependencies: ["Recipes"], path: "Tests/Interop/swift", swiftSettings: strict),
        .executableTarget(
            name: "lock-holder", dependencies: ["ConclaveLibC", "Recipes"], path: "Tests/Interop/services/LockHolder",
            swiftSettings: strict),
        .executableTarget(
            name: "first-service", dependencies: ["Recipes"], path: "Tests/Interop/services/FirstService",
            swiftSettings: strict),
        .executableTarget(
            name: "named-replica", dependencies: ["Recipes"], path: "Tests/Interop/services/NamedReplica",
            swiftSettings: strict),
        .executableTarget(
            name: "embedded-replica", dependencies: ["RecipesEmbedded"], path: "Tests/Interop/services/EmbeddedReplica",
            swiftSettings: strict),
        .executableTarget(name: "type-sizes", path: "Tests/Rules/TypeSizes", swiftSettings: strict),
        .testTarget(
            name: "TidyTests", dependencies: ["TestLanes", "type-sizes"], path: "Tests/Rules/TidyTests",
            swiftSettings: strict),
    ]
)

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
