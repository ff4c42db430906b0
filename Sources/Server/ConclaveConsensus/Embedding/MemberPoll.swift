import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// Asks replicas of an embedded ensemble for their ``MemberReport``, and keeps the latest answers.
///
/// Each question has a connection of its own to the election port, on which this server is anonymous. So it works
/// without a quorum and before this server knows its id, and the answer comes from the process that has the address.
package struct MemberPoll: Sendable {
    private enum Question: Sendable {
        /// The driver reports the dial's result under this token, which stands in for a server's id.
        case dialling(token: ServerID)
        case sent(LinkID, FrameDecoder)
    }

    private struct Target: Sendable {
        let entry: PeerAddress
        var question: Question?
        var answer: MemberReport?
        /// The rounds that have begun since the open question was asked.
        var roundsWaited = 0
        /// Whether a question has been answered, has failed or has been given up.
        var wasTried = false
    }

    /// A question that is open for this many rounds is given up, and the earlier answer no longer counts.
    package static let patienceRounds = 3

    private var targets: [Target] = []
    private var lastToken = Int64.min
    private var actions: [LinkAction] = []

    package init() {}

    /// Whether an id in a dial is a poll's token. Tokens lie far below the ids of servers.
    package static func isToken(_ id: ServerID) -> Bool { id.rawValue < .min / 2 }

    /// The latest answers, each with the entry that was asked.
    package var answers: [MemberSurvey.Answer] {
        targets.compactMap { target in target.answer.map { MemberSurvey.Answer($0, at: target.entry) } }
    }

    /// Whether every entry has had the time to answer.
    package var isComplete: Bool { targets.allSatisfy(\.wasTried) }

    package func owns(_ link: LinkID) -> Bool { index(of: link) != nil }

    /// Returns and clears the pending actions, which the caller must perform in order.
    package mutating func takeActions() -> [LinkAction] { exchange(&actions, with: []) }

    // MARK: Events

    /// Asks each of these entries unless a question to it is open, and forgets all other entries.
    package mutating func beginRound(asking entries: [PeerAddress]) {
        for index in targets.indices where targets[index].question != nil {
            targets[index].roundsWaited += 1
            guard targets[index].roundsWaited >= Self.patienceRounds || !entries.contains(targets[index].entry) else {
                continue
            }
            targets[index].wasTried = true
            // A dial ends by itself, and a second one would only add to a resolver's backlog.
            if case .dialling = targets[index].question { targets[index].answer = nil } else { end(index, with: nil) }
        }
        targets.removeAll { !entries.contains($0.entry) }
        for entry in entries where !targets.contains(where: { $0.entry == entry }) {
            targets.append(Target(entry: entry))
        }
        for index in targets.indices where targets[index].question == nil {
            lastToken += 1
            let (token, entry) = (ServerID(rawValue: lastToken), targets[index].entry)
            (targets[index].question, targets[index].roundsWaited) = (.dialling(token: token), 0)
            actions.append(.dial(.election, token, [PeerAddress(host: entry.host, port: entry.port + 2)]))
        }
    }

    /// Sends the question, which is this server's own report.
    package mutating func dialled(_ token: ServerID, _ link: LinkID, own: MemberReport) {
        guard let index = index(of: token) else { return actions.append(.close(link, "the poll has ended")) }
        var writer = ByteWriter()
        ElectionHandshake(server: ElectionHandshake.anonymous, addresses: [PeerAddress(host: "0.0.0.0", port: 0)])
            .encode(into: &writer)
        actions.append(.send(link, writer.bytes + own.frame))
        targets[index].question = .sent(link, FrameDecoder(maximumBytes: MemberReport.maximumBytes))
        targets[index].roundsWaited = 0
    }

    package mutating func dialFailed(_ token: ServerID) { if let index = index(of: token) { end(index, with: nil) } }

    package mutating func received(_ bytes: Span<UInt8>, on link: LinkID) {
        guard let index = index(of: link), case .sent(_, var decoder) = targets[index].question else { return }
        decoder.append(bytes)
        do {
            guard let frame = try decoder.nextFrame() else { return targets[index].question = .sent(link, decoder) }
            end(index, with: try MemberReport(decoder.buffer, in: frame))
        } catch {
            // The caller reports an entry that gives no valid answer like one that gives none.
            end(index, with: nil)
        }
    }

    package mutating func closed(_ link: LinkID) {
        guard let index = index(of: link) else { return }
        (targets[index].question, targets[index].answer, targets[index].wasTried) = (nil, nil, true)
    }

    private mutating func end(_ index: Int, with answer: MemberReport?) {
        if case .sent(let link, _) = targets[index].question { actions.append(.close(link, "the poll has ended")) }
        (targets[index].question, targets[index].answer, targets[index].wasTried) = (nil, answer, true)
    }

    private func index(of token: ServerID) -> Int? {
        targets.firstIndex { if case .dialling(token) = $0.question { true } else { false } }
    }

    private func index(of link: LinkID) -> Int? {
        targets.firstIndex { if case .sent(link, _) = $0.question { true } else { false } }
    }
}
