import ConclaveCore

/// The data of the ephemeral node `_trial`, with which a publisher gives a candidate to one replica: a line
/// `<token> <milliseconds>`, followed by the candidate's bytes.
package struct TrialOrder: Equatable, Sendable {
    /// The ``TrialAnswer/token`` of the chosen replica.
    package let token: String
    package let milliseconds: Int64
    package let candidate: [UInt8]

    package init(token: String, milliseconds: Int64, candidate: [UInt8]) {
        (self.token, self.milliseconds, self.candidate) = (token, milliseconds, candidate)
    }

    package init?(_ bytes: [UInt8]) {
        guard let end = bytes.firstIndex(of: UInt8(ascii: "\n")) else { return nil }
        let words = String(decoding: bytes[..<end], as: UTF8.self).split(separator: " ")
        guard words.count >= 2, let milliseconds = Int64(words[1]), milliseconds > 0 else { return nil }
        self.init(token: String(words[0]), milliseconds: milliseconds, candidate: Array(bytes[(end + 1)...]))
    }

    package var bytes: [UInt8] { Array("\(token) \(milliseconds)\n".utf8) + candidate }
}

/// The data of a replica's ephemeral node below `_replicas`: `<token> <state> <trial's zxid in hexadecimal> <reason>`.
package struct TrialAnswer: Equatable, Sendable {
    package enum State: String, Sendable {
        /// The replica uses the stored value.
        case ready
        /// The replica may be using the candidate. It says so before it begins.
        case trying
        /// The replica has used the candidate for the whole time, and may still be using it.
        case passed
        /// The replica has refused or given up the candidate, and uses the stored value.
        case refused
    }

    /// A random number for each live setting and session, so that no successor takes the same candidate.
    package let token: String
    package var state: State
    package let trial: Zxid
    /// One line of text.
    package let reason: String

    package init(token: String, state: State = .ready, trial: Zxid = .zero, reason: String = "") {
        (self.token, self.state, self.trial, self.reason) = (token, state, trial, reason)
    }

    package init?(_ bytes: [UInt8]) {
        let words = String(decoding: bytes, as: UTF8.self).split(separator: " ", maxSplits: 3).map(String.init)
        guard words.count >= 3, let state = State(rawValue: words[1]), let bits = UInt64(words[2], radix: 16) else {
            return nil
        }
        self.init(
            token: words[0], state: state, trial: Zxid(rawValue: Int64(bitPattern: bits)),
            reason: words.dropFirst(3).first ?? "")
    }

    package var mayUseCandidate: Bool { state == .trying || state == .passed }

    package var bytes: [UInt8] {
        Array("\(token) \(state.rawValue) \(String(UInt64(bitPattern: trial.rawValue), radix: 16)) \(reason)".utf8)
    }
}
