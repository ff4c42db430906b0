// swift-tools-version: 6.2
import PackageDescription

// A user's package: Swift 6 mode with the compiler's own settings. Small, so that it can be built with the thread sanitizer.
let package = Package(
    name: "scopes",
    platforms: [.macOS(.v15)],
    dependencies: [.package(name: "conclave", path: "../../..")],
    targets: [
        .target(
            name: "MutexAnnotations", path: "MutexAnnotations",
            linkerSettings: ["9_lockSlowyys6UInt32VF", "11_unlockSlowyyF"].map {
                .unsafeFlags(
                    ["-Xlinker", "--wrap=$s15Synchronization12_MutexHandleV" + $0], .when(platforms: [.linux]))
            }),
        .testTarget(
            name: "ScopeTests",
            dependencies: [
                "MutexAnnotations",
                .product(name: "Recipes", package: "conclave"), .product(name: "RecipesTesting", package: "conclave"),
            ],
            path: "Tests", swiftSettings: [.treatAllWarnings(as: .error)]),
    ]
)
