/// The version information that the tool, the servers and the packages all use.
package enum Release {
    /// The version number, which must match `CHANGELOG.md` and the Git tag.
    package static let version = "0.1.0"
    /// The date of this version, which is provisional until the version is tagged. It is shown wherever Apache
    /// ZooKeeper's servers show their build date.
    package static let date = "2026-12-19"
}
