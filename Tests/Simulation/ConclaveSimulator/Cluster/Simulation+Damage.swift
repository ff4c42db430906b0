import ConclaveCore

/// Damage to what a server has stored under `/data`.
extension Simulation {
    mutating func damage(_ fault: PlannedFault, _ wanted: Int, _ until: Int64) -> Bool {
        let views = world.view.servers
        // A server that has never had the data counts as lacking it too.
        let lacking = isServer.filter { views[$0].isDamaged || views[$0].currentEpoch == 0 }
        let known = options.resizes ? views.map(\.knownVoters) + [3] : [options.servers - options.observers]
        let spare = ((known.min() ?? 1) - 1) / 2
        guard lacking.count <= spare, let target = lacking.count < spare ? wanted : lacking.first,
            world.processes[target].isUp
        else { return false }
        // Two faults on one disk can mask each other: one shortens the log, and the other removes the marker that would
        // reveal this.
        guard !lacking.contains(target) || fault.kind == .emptyDisk || fault.kind == .foreignDisk else { return false }
        end(target, powerLoss: false, survival: .everything, restartAt: until)
        world.judge.damaged(server: target)
        let all = Self.files(of: disks[target])
        guard fault.kind != .emptyDisk, fault.kind != .foreignDisk else {
            for path in all { disks[target].lose(path) }
            if fault.kind == .foreignDisk, let other = isServer.last(where: { $0 != target && !lacking.contains($0) }) {
                let disk = servers[other]?.disk ?? disks[other]
                for path in Self.files(of: disk) { disks[target].put(disk.contents(of: path) ?? [], at: path) }
            }
            return true
        }
        // Most files are old, and damaging them does no harm, so half of the faults hit the newest log.
        let newestLog = all.last { $0.contains("/log.") }
        let path = (fault.choice >> 40 & 1 == 0 ? newestLog : nil) ?? all[Int(fault.choice % UInt64(all.count))]
        let bytes = disks[target].contents(of: path) ?? []
        let used = min(bytes.count, (bytes.lastIndex { $0 != 0 } ?? 0) + 20)
        world.note("\(fault.kind) of \(path)")
        switch fault.kind {
        case .flipBit where used > 0: disks[target].flipBit(world.networkRandom.index(below: used * 8), in: path)
        case .cutFile where used > 0: disks[target].cut(path, to: world.networkRandom.index(below: used))
        default: disks[target].lose(path)
        }
        return true
    }

    private static func files(of disk: SimulatedDisk) -> [String] {
        disk.paths.filter { $0.hasPrefix("/data/") && !$0.contains("damaged/") }
    }
}
