import ConclaveCore

/// The member lists that a team deploys to its replicas, and the promises about the lists that come into force.
///
/// A rollout gives a new list to one host after another. It may be abandoned for the next one or rolled back at any
/// step, and a single host may get a list that no other host ever gets.
package struct Rollout: Sendable {
    /// A host under one of its names. Every name of a host leads to that host.
    package struct Name: Hashable, Sendable, CustomStringConvertible {
        package let host: Int
        /// How often the host has been renamed.
        package let generation: Int

        package init(host: Int, generation: Int) { (self.host, self.generation) = (host, generation) }

        /// Parses a ``description``.
        package init(_ text: String) {
            let numbers = text.dropFirst().split(separator: ".").compactMap { Int($0) }
            precondition(numbers.count == 2, "\(text) is not the name of a simulated host")
            self.init(host: numbers[0] - 1, generation: numbers[1])
        }

        package var description: String { "s\(host + 1).\(generation)" }
    }

    static let hosts = 6
    static let firstMembers = 3

    /// The list with which each host starts next.
    package private(set) var deployed: [Set<Name>]
    /// The hosts whose replicas have started without a server.
    package var clients: Set<Int> = []
    /// The member that is in every list and never loses its volume. Hosts without data that share no list with the
    /// ensemble would begin a history of their own, which the manual lists as a hazard.
    let anchor: Int
    private var everDeployed: [Set<Set<Name>>]
    private var steps: [(host: Int, list: Set<Name>)] = []
    private var targets: [Set<Name>]
    /// The lists that have come into force, sorted by version. Each maps ids to names.
    private var committed: [(version: Int64, members: [Int64: Name])]
    private var random: SeededRandom

    init(seed: UInt64) {
        random = SeededRandom(seed: seed ^ 0x726F_6C6C_6F75_7421)
        anchor = random.index(below: Self.firstMembers)
        let names = (0..<Self.firstMembers).map { Name(host: $0, generation: 0) }
        (targets, deployed) = ([Set(names)], Array(repeating: Set(names), count: Self.hosts))
        everDeployed = deployed.map { [$0] }
        committed = [(0, Dictionary(uniqueKeysWithValues: names.map { (Int64($0.host) + 1, $0) }))]
    }

    /// The newest list in force.
    var inForce: Set<Name> { Set(committed[committed.count - 1].members.values) }
    /// The list of the latest rollout.
    var target: Set<Name> { targets[targets.count - 1] }

    /// Whether the latest rollout has taken effect, and every other host has given up its server.
    var isComplete: Bool { inForce == target && clients.count + target.count == Self.hosts }

    var tallies: [String: Int] {
        var tallies = ["members added": 0, "members removed": 0, "members renamed": 0]
        for (old, new) in zip(committed, committed.dropFirst()) {
            tallies["members added", default: 0] += new.members.count { old.members[$0.key] == nil }
            tallies["members removed", default: 0] += old.members.count { new.members[$0.key] == nil }
            tallies["members renamed", default: 0] += new.members.count { old.members[$0.key] ?? $0.value != $0.value }
        }
        return tallies
    }

    // MARK: Deploying

    mutating func drawPauseNanoseconds() -> Int64 { random.magnitude(10...(steps.isEmpty ? 1_500 : 300)) * 1_000_000 }

    /// Gives one host its next list, and returns that host.
    mutating func step() -> Int {
        if steps.isEmpty || random.chance(perMille: 60) { planRollout() }
        let isMistake = random.chance(perMille: 40)
        let (host, list) = isMistake ? (random.index(below: Self.hosts), drawList()) : steps.removeLast()
        deploy(list, to: host)
        return host
    }

    /// Gives the latest list to all hosts, and returns those that had another one.
    mutating func finish() -> [Int] {
        let outdated = deployed.indices.filter { deployed[$0] != target }
        for host in outdated { deploy(target, to: host) }
        return outdated
    }

    private mutating func deploy(_ list: Set<Name>, to host: Int) {
        deployed[host] = list
        everDeployed[host].insert(list)
    }

    private mutating func planRollout() {
        let rollsBack = targets.count > 1 && random.chance(perMille: 300)
        targets.append(rollsBack ? targets[targets.count - 2] : drawList())
        steps = (0..<Self.hosts).shuffled(using: &random).map { ($0, target) }
    }

    private mutating func drawList() -> Set<Name> {
        let count = [3, 3, 3, 4, 5, 5][random.index(below: 6)]
        let others = (0..<Self.hosts).filter { $0 != anchor }.shuffled(using: &random).prefix(count - 1)
        let renamesPerMille: Int64 = [0, 0, 300, 1_000][random.index(below: 4)]
        var list: Set<Name> = []
        for host in [anchor] + others {
            let generation = target.first { $0.host == host }?.generation ?? 0
            list.insert(Name(host: host, generation: generation + (random.chance(perMille: renamesPerMille) ? 1 : 0)))
        }
        return list
    }

    // MARK: Judging

    /// Records that a server has brought a list into force, and returns the promise that this breaks, if any.
    package mutating func adopted(_ members: [Int64: Name], version: Int64) -> (rule: String, detail: String)? {
        let (old, ids) = (committed[committed.count - 1], members.keys.sorted())
        guard version > old.version else {
            let isKnown = committed.contains { $0.version == version && $0.members == members }
            return isKnown ? nil : ("one list is in force at a time", "version \(version) has the ids \(ids)")
        }
        defer { committed.append((version, members)) }
        for id in ids where committed.contains(where: { $0.members[id] != nil }) {
            guard old.members[id]?.host != members[id]?.host else { continue }
            return ("an id is never used again", "version \(version) gives the id \(id) to another member")
        }
        let list = Set(members.values)
        let askers = Set(everDeployed.indices.filter { everDeployed[$0].contains(list) })
        let oldAskers = old.members.values.count { askers.contains($0.host) }
        guard oldAskers * 2 <= old.members.count || !list.allSatisfy({ askers.contains($0.host) }) else { return nil }
        return ("only a deployed list comes into force", "version \(version) was given to the hosts \(askers.sorted())")
    }
}

extension World {
    /// Tells the judge that a replica has set its data aside, which it may do only when it has no vote.
    ///
    /// - Parameter hadData: `false` after a lost volume, whose data the judge still expects from the other servers.
    package mutating func gaveUpData(hadData: Bool) {
        guard !isMuted else { return }
        judge.damaged(server: current)
        observe(.forgot)
        guard hadData else { return }
        if !view.isDurableOnQuorum(view.committedTip, without: current) {
            fail("data is set aside only when a quorum has it", "\(view.lastCommitted) is on too few other disks")
        }
        judge.gaveUpData(server: current)
    }
}
