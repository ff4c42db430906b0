import ConclaveCore
import ConclaveSystem

extension Zone {
    /// The maximum number of bytes to read from a zone file. Real zone files have a few kilobytes.
    private static let fileLimitBytes = 1 << 18

    /// Loads a zone from the system's database, or parses a daylight saving rule in the syntax of the `TZ` variable.
    static func named(_ name: String) throws(TimetableError) -> Zone {
        if ["UTC", "ETC/UTC"].contains(name.uppercased()) { return .utc }
        // Accept a rule only if it has transition dates. POSIX reads a plain "UTC+2" as two hours behind UTC, the
        // opposite of what users intend.
        if name.contains(","), let rule = ZoneRule(name) { return Zone(rule) }
        let isName = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/_+-".contains($0)) }
        guard isName, name.first?.isLetter == true else {
            throw TimetableError("\"\(name)\" is not the name of a time zone, such as Europe/Berlin")
        }
        let folder = ProcessEnvironment.all["TZDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/usr/share/zoneinfo"
        let path = folder + "/" + name
        var bytes: [UInt8] = []
        do throws(DiskError) {
            var disk = FileDisk()
            guard try disk.exists(folder) else {
                throw DiskError(.notFound, path: folder, message: "missing; install the package tzdata")
            }
            let file = try disk.open(path)
            defer { disk.close(file) }
            _ = try disk.read(file, at: 0, count: fileLimitBytes, into: &bytes)
        } catch {
            throw TimetableError("the time zone \"\(name)\" is not known (\(error.path): \(error.message))")
        }
        guard let zone = Zone(file: bytes) else { throw TimetableError("\(path) cannot be read as a time zone") }
        return zone
    }
}
