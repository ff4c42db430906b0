import BenchmarkKit
import ConclaveCore
import Foundation

/// Cases that measure how many bytes a write leaves on the disk.
extension BenchCase {
    /// Measures the logs, snapshots and all other data that are written while a tree grows.
    static func fill(_ arguments: BenchArguments) -> BenchCase {
        let nodes = arguments.treeNodes
        return BenchCase(
            name: "fill-\(nodes)", section: .storage,
            text: "bytes written to the disk for each of \(ResultText.grouped(nodes)) nodes of 100 bytes; one server",
            unit: "B", moreIsBetter: false, isQuick: false, needsOwnServers: true, roundsAtMost: 1
        ) { target in
            try await target.withFreshServers(1) { fresh in
                let empty = fresh.group.processes?.residentBytes() ?? 0
                let measurement = try Fill(engine: try fresh.engine(), nodes: nodes).run()
                guard let written = fresh.group.processes?.storageBytes() else {
                    throw fresh.group.lack(of: "what a process has written")
                }
                let files = try FileManager.default.contentsOfDirectory(
                    at: URL(fileURLWithPath: fresh.group.history(0)), includingPropertiesForKeys: nil)
                // A file that has been removed meanwhile takes no space.
                let kept = files.reduce(0) { $0 + ((try? $1.resourceValues(forKeys: [.fileSizeKey]).fileSize) ?? 0) }
                var details = measurement.values
                details["kept_bytes"] = Double(kept) / Double(nodes)
                details["memory_bytes"] = measurement.residentBytes.map { Double($0 - empty) / Double(nodes) }
                return Sample(Double(written) / Double(nodes), details: details)
            }
        }
    }

    static var storage: [BenchCase] {
        [
            ("log-bytes-awaited", "bytes in the log for each setData of 100 bytes, awaited", "set-1x1"),
            (
                "log-bytes-pipelined",
                "bytes in the log for each setData of 100 bytes, 8 connections with 64 in flight each", "set-8x64"
            ),
        ].map { name, text, workload in
            BenchCase(
                name: name, section: .storage, text: text + "; one server", unit: "B", moreIsBetter: false,
                isQuick: name == "log-bytes-pipelined", needsOwnServers: true, roundsAtMost: 1
            ) { target in
                guard let entry = Catalogue.all.first(where: { $0.name == workload }) else {
                    throw LoadError("no workload \(workload)")
                }
                return try await target.withFreshServers(1, settings: ["autopurge.purgeInterval=0"]) { fresh in
                    var engine = try fresh.engine()
                    // Skip the warm-up: every byte in the log is counted, so every operation must be counted too.
                    engine.warmUpMilliseconds = 0
                    let before = try LogVolume.bytes(in: fresh.group.history(0))
                    let measurement = try entry.run(engine)
                    let written = try LogVolume.bytes(in: fresh.group.history(0)) - before
                    let all = measurement.histogram.count + measurement.failures.count
                    guard measurement.histogram.count > 0 else { throw LoadError("no write was acknowledged") }
                    return Sample(
                        Double(written) / Double(measurement.histogram.count), details: measurement.values,
                        problem: measurement.failures.text(of: all))
                }
            }
        }
    }
}

/// Measures how much of the transaction logs is in use. Both servers preallocate space, which reads as zeros.
enum LogVolume {
    static func bytes(in folder: String) throws -> Int {
        try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasPrefix("log.") }.reduce(0) {
            $0 + (try used("\(folder)/\($1)"))
        }
    }

    /// Returns the length of a file up to its last byte that is not zero.
    static func used(_ path: String) throws -> Int {
        guard let file = FileHandle(forReadingAtPath: path) else { throw LoadError("\(path) cannot be read") }
        defer { try? file.close() }
        var end = try file.seekToEnd()
        let step: UInt64 = 1 << 20
        while end > 0 {
            let start = end > step ? end - step : 0
            try file.seek(toOffset: start)
            guard let bytes = try file.read(upToCount: Int(end - start)) else { return 0 }
            if let last = bytes.lastIndex(where: { $0 != 0 }) {
                return Int(start) + bytes.distance(from: bytes.startIndex, to: last) + 1
            }
            end = start
        }
        return 0
    }
}
