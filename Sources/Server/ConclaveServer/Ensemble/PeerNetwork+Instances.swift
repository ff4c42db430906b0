import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveTransport

/// Makes and closes the connections that ``PeerInstances`` calls for.
extension PeerNetwork {
    /// Holds back an incoming connection until the address of the member that it claims to be has answered.
    func verify(_ claim: PeerInstances.Claim, toBe server: ServerID, received bytes: [UInt8]) {
        claim.link.stage = .awaitingProbe(bytes)
        claim.link.connection.pauseReading()
        guard instances?.add(claim, toBe: server) == true else { return }
        let addresses = members().filter { $0.id == server }.flatMap(\.addresses).map { ($0.host, $0.quorumPort) }
        // A remembered address could lead to the process that the member has replaced.
        connect(to: addresses, .quorum, resolver: FallbackResolver()) { [self] outcome in
            switch outcome {
            case .failure(let failure): judgeClaims(toBe: server, refusal: "cannot be reached: " + failure.reason)
            case .success(let probe):
                probe.stage = .probing(server, received: [])
                limitTime(of: probe)
                probe.connection.send(LoginPacket(.inProgress).bytes)
            }
        }
    }

    /// Handles all bytes that a probe has received so far, which should become a SASL challenge.
    func readChallenge(_ bytes: [UInt8], on probe: PeerLink, from server: ServerID) {
        probe.stage = .probing(server, received: bytes)
        var unread = bytes
        do {
            guard let challenge = try LoginPacket.take(from: &unread) else { return }
            probe.stage = .refused
            adoptSender(of: challenge.token, as: server)
            judgeClaims(toBe: server, refusal: "belongs to another process; stop this duplicate")
            probe.connection.finish(timeoutMilliseconds: 500)
        } catch {
            probe.connection.close()
        }
    }

    /// Records which instance has answered at a member's address, and disconnects the instance that it replaces.
    func adoptSender(of challenge: [UInt8], as server: ServerID) {
        guard let instance = PeerInstances.sender(of: challenge), instances?.found(instance, as: server) == true else {
            return
        }
        disconnect { link in
            guard case .open = link.stage, link.server == server else { return nil }
            return "a new process has taken the address of server \(server)"
        }
    }

    /// Admits the waiting connections of the listed instance, and refuses the others.
    ///
    /// - Parameter refusal: the end of a sentence about the member's address.
    func judgeClaims(toBe server: ServerID, refusal: String) {
        for claim in instances?.takeClaims(toBe: server) ?? [] {
            let link = claim.link
            guard case .awaitingProbe(let bytes) = link.stage, !link.connection.isClosed else { continue }
            link.connection.resumeReading()
            if instances?.isListed(claim.instance, as: server) == true {
                pass(link, as: server, received: bytes)
            } else {
                judge(.refused("it claims to be server \(server), but the listed address \(refusal)"), link)
            }
        }
    }
}
