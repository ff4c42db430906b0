import ConclaveCore

/// Read-only decoders for the data in recipes' nodes, for use in monitoring. Times are milliseconds since 1970. Each
/// initialiser returns `nil` if the data has a different format.
package enum RecipeRecords {
    /// The contents of a schedule's `state` node.
    package struct Schedule {
        /// An entry in the schedule's history, which records either one run or skipped due times.
        package struct Run {
            package let due, started, ended: Int64?
            package let outcome, identity, reason: String
            package var isRunning: Bool { outcome == "running" }
        }

        package let timetable: String
        package let next: Int64?
        /// The recorded runs, newest first.
        package let runs: [Run]

        package init?(_ data: [UInt8], written: Int64) {
            guard let json = RecipeRecords.read(data), let text = json["timetable"].asString else { return nil }
            (timetable, next) = (text, json["next"].asInteger)
            runs = (json["runs"].elements ?? []).reversed().map { run in
                let outcome = run["outcome"].asString ?? ""
                return Run(
                    due: run["due"].asInteger,
                    started: run["started"].asInteger ?? (outcome == "running" ? written : nil),
                    ended: run["ended"].asInteger, outcome: outcome, identity: run["identity"].asString ?? "",
                    reason: run["reason"].asString ?? "")
            }
        }
    }

    /// The contents of a schedule's `control` node, which records pauses and requests for an extra run.
    package struct Control {
        package let pausedSince, requested: Int64?

        package init?(_ data: [UInt8], written: Int64) {
            guard let json = RecipeRecords.read(data) else { return nil }
            let time = { (value: JSONTree) -> Int64? in value.asInteger.map { $0 == -1 ? written : $0 } }
            let pause = (json["pauses"].elements ?? []).last ?? .null
            pausedSince = pause["until"].asInteger == nil ? time(pause["from"]) : nil
            requested = time(json["requested"])
        }
    }

    /// A change that was proposed to the participants of an agreement (a two-phase commit).
    package struct Change {
        package let phase, reason: String
        package let participants: [String]
        package var isDecided: Bool { phase == "committed" || phase == "aborted" }

        package init?(_ data: [UInt8]) {
            guard let json = RecipeRecords.read(data), let text = json["phase"].asString else { return nil }
            (phase, reason) = (text, json["reason"].asString ?? "")
            participants = (json["participants"].elements ?? []).compactMap(\.asString)
        }
    }

    /// A worker's report on a progress board.
    package struct Progress {
        package let state, text: String
        package let done: Int64
        package let total: Int64?

        package init?(_ data: [UInt8]) {
            guard let json = RecipeRecords.read(data), let number = json["done"].asInteger else { return nil }
            (done, total) = (number, json["total"].asInteger)
            (state, text) = (json["state"].asString ?? "", json["text"].asString ?? "")
        }
    }

    /// An instance of a service, in Curator's form.
    package struct Instance {
        package let address: String?
        package let port: Int64?
        package let isEnabled: Bool

        package init?(_ data: [UInt8]) {
            guard let json = RecipeRecords.read(data) else { return nil }
            (address, port) = (json["address"].asString, json["port"].asInteger ?? json["sslPort"].asInteger)
            isEnabled = json["enabled"].asLiteral != "false"
        }
    }

    /// A subscriber's response to a configuration version: `<version> <zxid in hexadecimal> applied`, or `… refused
    /// <reason>`.
    package struct Acknowledgement {
        package let version: Int32
        package let zxid: Zxid
        package let refusal: String?

        package init?(_ data: [UInt8]) {
            let words = String(decoding: data, as: UTF8.self).split(separator: " ", maxSplits: 3)
            guard words.count >= 3, let number = Int32(words[0]), let bits = UInt64(words[1], radix: 16),
                words[2] == "applied" || words[2] == "refused"
            else { return nil }
            (version, zxid) = (number, Zxid(rawValue: Int64(bitPattern: bits)))
            refusal = words[2] == "applied" ? nil : String(words.dropFirst(3).first ?? "")
        }
    }

    /// Decodes the sequence numbers of the last commands that a command channel's client has applied and started. A
    /// number is -1 if there is no such command.
    package static func commandProgress(_ data: [UInt8]) -> (applied: Int64, started: Int64)? {
        guard let json = RecipeRecords.read(data), let applied = json["applied"].asInteger else { return nil }
        return (applied, json["started"].asInteger ?? applied)
    }

    /// Decodes a partitioner's assignment, which maps each share of the work to the member that should own it.
    package static func assignment(_ data: [UInt8]) -> [(share: String, member: String)]? {
        RecipeRecords.read(data)?["owners"].sortedMembers.map {
            (String(decoding: $0.key, as: UTF8.self), $0.value.asString ?? "")
        }
    }

    private static func read(_ data: [UInt8]) -> JSONTree? { JSONTree(data, depthLimit: 16) }
}
