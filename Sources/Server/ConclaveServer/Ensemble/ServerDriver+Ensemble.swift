import ConclaveConsensus
import ConclaveCore
import ConclaveReplica

/// A server of an ensemble: what comes from the others, and the files that name them.
extension ServerDriver: PeerNetworkDelegate {
    func peerEvent(_ event: ReplicaEvent) {
        replica.handle(event, at: moment)
        comeBack()
    }

    func peerReceived(_ bytes: Span<UInt8>, on link: LinkID, _ port: PeerPort) {
        // A lease must not be counted from before its PING was sent.
        replica.received(bytes, on: link, port, at: exactMoment)
    }

    func peerLogged(_ level: EventLevel, _ message: String) { note(level, message) }

    func peerRefused(_ refusal: AccessRefusal) { refused(refusal) }

    func peerAdmitted(_ identities: [Identity], at port: AccessPort) {
        replica.handle(.admitted(identities, at: port), at: moment)
    }

    /// Writes a configuration where the next start finds it. Rare and short, so the loop waits for the disk.
    func store(_ next: EnsembleConfiguration, isInForce: Bool) {
        let isCurrent = isInForce || next.version == replica.configuration.version
        note(.info, "configuration \(String(next.version, radix: 16)) is \(isCurrent ? "in force" : "proposed")")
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
