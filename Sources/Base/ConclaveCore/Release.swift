/// What this release is called, everywhere: by the tool, by servers and in the names of packages.
package enum Release {
    /// As in `CHANGELOG.md` and in the tag of the repository.
    package static let version = "0.1.0"
    /// The day of the release. Operators see it where Apache ZooKeeper's servers tell when they were built.
    package static let date = "2026-12-19"
}
