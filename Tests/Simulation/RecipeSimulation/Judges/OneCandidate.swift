import ConclaveCore

/// At most one replica uses an unpublished value, unless the other one has lost its session and cannot yet know that.
/// A candidate is published only after one session has tried it to the end, and over the value that it was tried against.
///
/// Source: `SettingTrials.md`.
struct OneCandidate: RecipeJudge {
    static let name = "trials: a candidate neither spreads nor is published untried"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .settingTrials {
            let uses = run.journals.flatMap(\.journal.candidateUses).filter { $0.path == place.path }
            let writes = run.history.writes.filter { $0.path == place.path }
            if let finding = check(uses, writes, run.history) ?? check(writes, at: place.path, run.history) {
                return finding
            }
        }
        return nil
    }

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

    private static func check(_ uses: [CandidateUse], _ writes: [RecipeHistory.Write], _ history: RecipeHistory)
        -> String?
    {
        func isPublished(_ use: CandidateUse, at zxid: Zxid) -> Bool {
            writes.contains { $0.zxid <= zxid && text($0.value) == use.value }
        }
        let uses = uses.sorted { $0.from.milliseconds < $1.from.milliseconds }
        for (index, later) in uses.enumerated() where !isPublished(later, at: later.from.zxid) {
            guard later.value.hasPrefix("good") else { return "\(later.replica) has used \(later.value)" }
            for earlier in uses[..<index] {
                if earlier.value == later.value { return "\(later.value) was taken twice" }
                guard earlier.until.milliseconds > later.from.milliseconds, !isPublished(earlier, at: later.from.zxid)
                else { continue }
                let areKnown = [earlier, later].allSatisfy { use in
                    history.lives(of: use.path + "/_replicas/" + use.replica)
                        .contains { $0.owner == use.session && $0.isThere(at: later.from.zxid) }
                }
                if areKnown { return "\(earlier.replica) and \(later.replica) use candidates at \(later.from.zxid)" }
            }
        }
        return nil
    }

    private static func check(_ writes: [RecipeHistory.Write], at path: String, _ history: RecipeHistory) -> String? {
        let answers = history.writes.filter { RecipeHistory.parent(of: $0.path) == path + "/_replicas" }
        for (before, write) in zip(writes, writes.dropFirst()) where write.value != before.value {
            let value = text(write.value)
            guard !value.isEmpty, !value.hasPrefix("plain") else { continue }
            guard value.hasPrefix("good"), let trial = history.life(of: path + "/_trial", created: before.zxid),
                text(trial.value).hasSuffix("\n" + value)
            else { return "\(value) was published at \(write.zxid), over a value that its trial did not begin with" }
            let number = String(before.zxid.rawValue, radix: 16)
            let sessions = ["trying", "passed"].map { state in
                answers.first { $0.zxid < write.zxid && text($0.value).hasSuffix(" \(state) \(number) ") }?.session
            }
            guard sessions[0] != nil, sessions[0] == sessions[1] else {
                return "\(value) was published at \(write.zxid), although no session has tried it to the end"
            }
        }
        return nil
    }
}
