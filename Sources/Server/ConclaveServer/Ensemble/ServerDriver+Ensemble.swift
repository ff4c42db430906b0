import ConclaveConsensus
import ConclaveCore
import ConclaveReplica

/// Passes events from other servers to the state machine, and stores changes of membership.
extension ServerDriver: PeerNetworkDelegate {
    func peerEvent(_ event: ReplicaEvent) {
        replica.handle(event, at: moment)
        scheduleTurn()
    }

    func peerReceived(_ bytes: Span<UInt8>, on link: LinkID, _ port: PeerPort) {
        // Read the clock again. The turn's cached time could start a lease before the leader even sent its PING.
        replica.received(bytes, on: link, port, at: exactMoment)
    }

    func peerLogged(_ level: EventLevel, _ message: String) { note(level, message) }

    func peerRefused(_ refusal: AccessRefusal) { refused(refusal) }

    func peerAdmitted(_ identities: [Identity], at port: AccessPort) {
        replica.handle(.admitted(identities, at: port), at: moment)
    }

    /// Stores a configuration for the next start. The write blocks the event loop, which is acceptable because it is
    /// rare and small.
    func store(_ next: EnsembleConfiguration, isInForce: Bool) {
        let isCurrent = isInForce || next.version == replica.configuration.version
        note(.info, "configuration \(String(next.version, radix: 16)) is \(isCurrent ? "in force" : "proposed")")
        changeRoster { if isInForce { $0.adopt(next) } else { $0.expect(next) } }
        if isInForce, configuration.ensemble?.embedded != nil { note(.info, "the members are now \(next.entryText)") }
        guard let ensemble = configuration.ensemble, ensemble.reconfigEnabled, let files = ensemble.files else {
            return
        }
        do throws(ZooKeeperError) {
            if isInForce {
                guard !replica.isJoining || files.holdsOnlyList else { return }
                let member = ensemble.myID.flatMap(next.member)
                try files.activate(next, clients: configuration.clientLines(after: member))
                if let warning = configuration.plainPortWarning(after: member) { note(.warning, warning) }
            } else {
                try files.write(pending: next)
            }
        } catch {
            note(.error, "the configuration could not be written, the next start will not know it: \(error)")
        }
    }
}
