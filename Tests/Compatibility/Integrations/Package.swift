// swift-tools-version: 6.2
import PackageDescription

let warnings: [SwiftSetting] =
    Context.environment["CONCLAVE_WARNINGS_AS_ERRORS"] == "1" ? [.treatAllWarnings(as: .error)] : []
let language: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]
let strict = language + warnings
// The worker is compiled with the settings of a new package or, on request, with those of a new Xcode project.
let xcode: [SwiftSetting] = [
    .defaultIsolation(MainActor.self), .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]
let usual = warnings + (Context.environment["CONCLAVE_MAIN_ACTOR"] == "1" ? xcode : [])

// Hummingbird takes minutes to compile, so its service and that service's tests are built only on request.
let hasHummingbird = Context.environment["CONCLAVE_HUMMINGBIRD"] == "1"

// The worker depends on every product of the adapters, so that `swift build` compiles them all.
let adapters: [Target.Dependency] =
    ([
        "RecipesConfiguration", "RecipesLifecycle", "RecipesLogging", "RecipesMetrics", "RecipesServerLogging",
        "RecipesTracing", "Shop",
    ] + (hasHummingbird ? ["Bank"] : [])).map { .product(name: $0, package: "Adapters") }

let package = Package(
    name: "integrations",
    platforms: [.macOS(.v15)],
    dependencies: [
        .package(name: "conclave", path: "../../.."),
        .package(path: "../../../Sources/Examples/Adapters"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.4.0", traits: []),
    ],
    targets: [
        .executableTarget(
            name: "Worker",
            dependencies: [
                .product(name: "Recipes", package: "conclave"),
                .product(name: "Configuration", package: "swift-configuration"),
                .product(name: "InMemoryTracing", package: "swift-distributed-tracing"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "MetricsTestKit", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ] + adapters,
            path: "Sources", swiftSettings: usual),
        .systemLibrary(name: "CSQLite", path: "SQLite"),
        .testTarget(
            name: "WorkerTests",
            dependencies: [
                "Worker", "CSQLite",
                .product(name: "Recipes", package: "conclave"),
                .product(name: "RecipesTesting", package: "conclave"),
                .product(name: "Configuration", package: "swift-configuration"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "MetricsTestKit", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ] + adapters,
            path: "Tests", exclude: hasHummingbird ? [] : ["BankTests.swift"], swiftSettings: strict),
    ]
)
