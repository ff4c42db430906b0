// swift-tools-version: 6.2
import PackageDescription

// Users may copy these files, so they must compile with the settings of a new package or, on request, with those of a
// new Xcode project.
let xcode: [SwiftSetting] = [
    .defaultIsolation(MainActor.self), .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]
let settings: [SwiftSetting] =
    (Context.environment["CONCLAVE_WARNINGS_AS_ERRORS"] == "1" ? [.treatAllWarnings(as: .error)] : [])
    + (Context.environment["CONCLAVE_MAIN_ACTOR"] == "1" ? xcode : [])

let recipes = Target.Dependency.product(name: "Recipes", package: "conclave")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let lifecycle = Target.Dependency.product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let adapters: KeyValuePairs<String, [Target.Dependency]> = [
    "RecipesConfiguration": [.product(name: "Configuration", package: "swift-configuration"), lifecycle],
    "RecipesLifecycle": [lifecycle, logging],
    "RecipesLogging": [logging],
    "RecipesMetrics": [.product(name: "Metrics", package: "swift-metrics")],
    "RecipesServerLogging": [.product(name: "ConclaveServer", package: "conclave"), logging],
    "RecipesTracing": [.product(name: "Tracing", package: "swift-distributed-tracing")],
]

// The adapters are a package of their own, so that Conclave depends on no other.
let package = Package(
    name: "Adapters",
    platforms: [.macOS(.v15)],
    products: adapters.map { .library(name: $0.key, targets: [$0.key]) },
    dependencies: [
        .package(name: "conclave", path: "../../.."),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.4.0", traits: []),
    ],
    targets: adapters.map { .target(name: $0.key, dependencies: [recipes] + $0.value, swiftSettings: settings) }
)

// The manual's services. Hummingbird takes minutes to compile, so `Bank` is built only on request.
var services: [(name: String, framework: [Target.Dependency])] = [("Shop", [])]
if Context.environment["CONCLAVE_HUMMINGBIRD"] == "1" {
    package.dependencies.append(.package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1"))
    services.append(("Bank", [.product(name: "Hummingbird", package: "hummingbird")]))
}
for (name, framework) in services {
    let dependencies = [recipes, logging, lifecycle, "RecipesLifecycle", "RecipesLogging"] + framework
    package.targets.append(.executableTarget(name: name, dependencies: dependencies, swiftSettings: settings))
    package.products.append(.executable(name: name, targets: [name]))
}
