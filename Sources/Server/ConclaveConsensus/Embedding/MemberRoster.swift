import ConclaveCore
import ConclaveStorage

/// What a replica of an embedded ensemble stores about the members: the list in force, a proposed list, and its own id.
///
/// ```
/// #self=4 shop-3.shop:2181                          or #self=none, in a replica whose server has left
/// #pending server.1=shop-0.shop:2182:2183:…         one such line for each line of a proposed list
/// server.1=shop-0.shop:2182:2183:participant;shop-0.shop:2181
/// version=0
/// ```
///
/// The file is a server list in Apache ZooKeeper's format, in which the added lines are comments. A file without
/// `#self` holds an assumed list, or comes from release a745ac62.
package struct MemberRoster: Equatable, Sendable {
    /// What a replica does when it starts.
    package enum Start: Equatable, Sendable {
        case client
        /// The replica stores the roster, and then runs this server.
        case server(EnsembleMember, MemberRoster)
        /// The directory belongs to another of the desired members, or to a member that is not known.
        case refused(owner: PeerAddress?)
    }

    private static let (selfPrefix, pendingPrefix, noServer) = ("#self=", "#pending ", "none")

    package private(set) var list: EnsembleConfiguration
    /// A list that was proposed after ``list``, and may have been committed.
    package private(set) var pending: EnsembleConfiguration?
    /// This replica's id and the entry at which it listens. Neither list names a newcomer or a removed member.
    package private(set) var server: EnsembleMember?
    /// Whether the list is only the replica's own desired members, which no ensemble has confirmed.
    package private(set) var isAssumed = false

    package init(_ list: EnsembleConfiguration, pending: EnsembleConfiguration? = nil, server: EnsembleMember?) {
        (self.list, self.server) = (list, server)
        if let pending { expect(pending) }
    }

    /// Whether the replica has given up its id. It must set its data aside before it does anything else.
    package var hasLeft: Bool { server == nil && !isAssumed }

    // MARK: Changes

    /// Records that a list is in force.
    package mutating func adopt(_ next: EnsembleConfiguration) {
        (list, isAssumed) = (next, false)
        if let version = pending?.version, version <= next.version { pending = nil }
    }

    /// Records a proposed list. Passing the list in force clears the proposal.
    package mutating func expect(_ next: EnsembleConfiguration) {
        (pending, isAssumed) = (next.version > list.version ? next : nil, false)
    }

    /// Returns the roster with which the server restarts after another server has shown it a list in force.
    ///
    /// A member keeps its id, and so does a newcomer unless another replica has got it. An assumed id is worth nothing.
    func learning(_ next: EnsembleConfiguration) -> MemberRoster {
        guard let server else { return MemberRoster(next, server: nil) }
        if let listed = next.member(at: server.entry) { return MemberRoster(next, pending: pending, server: listed) }
        let holder = next.member(server.id)
        let keepsID = !isAssumed && (list.isVoter(server.id) || holder == nil || holder == pending?.member(server.id))
        return keepsID ? MemberRoster(next, pending: pending, server: server) : MemberRoster(next, server: nil)
    }

    // MARK: Starting

    /// Decides how a replica starts. The stored list rules, and the desired members only say where the replica listens.
    ///
    /// - Parameters:
    ///   - hasJoined: whether a server has led or followed in this directory.
    ///   - owner: the id with which the data was written, if the data shows it.
    package static func start(
        _ desired: DesiredMembers, stored: MemberRoster?, hasJoined: Bool = false, owner: ServerID? = nil
    ) -> Start {
        guard var roster = stored, hasJoined || !roster.isAssumed else {
            var first = MemberRoster(desired.firstList, server: desired.ownMember(in: desired.firstList))
            first.isAssumed = true
            return first.server.map { .server($0, first) } ?? .client
        }
        let server: EnsembleMember
        if roster.hasLeft {
            guard let member = desired.ownMember(in: roster.list) else { return .client }
            server = member
        } else if let listed = desired.own.flatMap(roster.list.member(at:)) {
            server = listed
        } else {
            guard let known = roster.server ?? owner.flatMap(roster.list.member) else { return .refused(owner: nil) }
            let entry = roster.list.member(known.id)?.entry ?? known.entry
            // A new name for a member is no rename while the old name is still desired.
            guard entry == desired.own || !desired.entries.contains(entry) else { return .refused(owner: entry) }
            server = EnsembleMember(id: known.id, entry: desired.own ?? entry)
        }
        (roster.server, roster.isAssumed) = (server, false)
        return .server(server, roster)
    }

    // MARK: The file

    package var text: String {
        var lines: [String] = []
        if !isAssumed { lines.append(Self.selfPrefix + (server.map { "\($0.id) \($0.entry)" } ?? Self.noServer)) }
        for line in pending?.text.split(separator: "\n") ?? [] { lines.append(Self.pendingPrefix + line) }
        return (lines + [list.text]).joined(separator: "\n")
    }

    package init(text: String) throws(EnsembleConfigurationError) {
        let lines = text.split(whereSeparator: \.isNewline)
        func values(_ prefix: String) -> [Substring] {
            lines.filter { $0.hasPrefix(prefix) }.map { $0.dropFirst(prefix.count) }
        }
        self.init(try EnsembleConfiguration(embedded: text), server: nil)
        if case let proposed = values(Self.pendingPrefix), !proposed.isEmpty {
            expect(try EnsembleConfiguration(embedded: proposed.joined(separator: "\n")))
        }
        let own = values(Self.selfPrefix)
        isAssumed = own.isEmpty
        guard !own.isEmpty, own != [Self.noServer[...]] else { return }
        let words = own[0].split(separator: " ")
        guard own.count == 1, words.count == 2, let id = Int64(words[0]), id > 0,
            let entry = PeerAddress(entry: words[1])
        else { throw .malformed("expected one line \(Self.selfPrefix)ID HOST:PORT") }
        server = EnsembleMember(id: ServerID(rawValue: id), entry: entry)
    }
}
