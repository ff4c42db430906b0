import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator
import ConclaveStartup
import ConclaveStorage

/// The server of a replica whose members are changed by a ``Rollout``. Its id comes from its roster, as in the product.
extension ReplicaServer {
    private static func entry(_ name: Rollout.Name) -> PeerAddress { PeerAddress(host: name.description, port: 2181) }

    /// The members that this replica has been started with.
    static func desiredMembers(_ world: borrowing World) -> DesiredMembers? {
        guard let list = world.rollout?.deployed[world.process] else { return nil }
        let host = world.process
        return DesiredMembers(list.map(entry), own: list.first { $0.host == host }.map(entry))
    }

    /// Reads the roster and stores the next one. Returns whether the replica runs a server.
    mutating func openRoster(_ desired: DesiredMembers, on disk: inout SimulatedDisk, _ world: inout World) -> Bool {
        let host = world.process
        let start: MemberRoster.Start
        do throws(StorageError) {
            start = try Self.start(desired, on: &disk, &world)
        } catch {
            stop(error, disk, &world)
            return false
        }
        world.rollout?.clients.remove(host)
        switch start {
        case .server(_, let roster): self.roster = roster
        case .client: world.rollout?.clients.insert(host)
        case .refused(let owner): world.fail("a replica starts with any deployed list", "\(owner as Any) owns its data")
        }
        return roster != nil
    }

    private static func start(_ desired: DesiredMembers, on disk: inout SimulatedDisk, _ world: inout World)
        throws(StorageError) -> MemberRoster.Start
    {
        try createDirectory(on: &disk)
        var store = RosterStore(disk: disk, dataDirectory: "/data", logDirectory: "/data")
        defer { disk = store.disk }
        if try store.read()?.hasLeft == true {
            var files = StoppedDirectory(disk: store.disk, dataDirectory: "/data", logDirectory: "/data")
            // A read that fails here must not end the start, because only the judge needs it.
            world.gaveUpData(hadData: (try? files.currentEpoch()) ?? 0 > 0)
        }
        return try store.start(desired)
    }

    private static func createDirectory(on disk: inout SimulatedDisk) throws(StorageError) {
        var volume = Volume(disk: disk)
        defer { disk = volume.disk }
        try volume.createDurableDirectory("/data")
    }

    /// Stores a change of the roster, and stops the server if that fails, as the real driver does.
    mutating func changeRoster(_ world: inout World, _ change: (inout MemberRoster) -> Void) {
        guard var changed = roster else { return }
        change(&changed)
        roster = changed
        var store = RosterStore(disk: disk, dataDirectory: "/data", logDirectory: "/data")
        do throws(StorageError) {
            defer { disk = store.disk }
            try store.save(changed)
        } catch {
            stop(error, disk, &world)
            replica = nil
        }
    }

    mutating func adoptMembers(_ list: EnsembleConfiguration, _ world: inout World) {
        let names = list.members.map { ($0.id.rawValue, Rollout.Name($0.entry.host)) }
        let members = Dictionary(uniqueKeysWithValues: names)
        if let (rule, detail) = world.rollout?.adopted(members, version: list.version) { world.fail(rule, detail) }
        world.observe(.adopted(version: list.version, voters: names.reduce(0) { $0 | 1 << UInt64($1.1.host) }))
        changeRoster(&world) { $0.adopt(list) }
    }

    mutating func restart(with next: MemberRoster, _ world: inout World) {
        world.note("restarts with \(next.text.split(separator: "\n").joined(separator: " | "))")
        changeRoster(&world) { $0 = next }
        world.stop(.restart)
        replica = nil
    }
}
