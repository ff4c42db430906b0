import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// Connections to other servers: who they belong to.
extension ReplicaMachine {
    mutating func close(_ link: LinkID, _ reason: String) {
        forgetSnapshot(of: link)
        actions.append(.link(.close(link, reason)))
    }

    mutating func accepted(_ link: LinkID, _ port: PeerPort) {
        switch port {
        case .election: elector.accepted(link, now: now)
        case .quorum: learnerAccepted(link)
        case .observers: observerAccepted(link)
        }
    }

    private mutating func learnerAccepted(_ link: LinkID) {
        if leader != nil {
            learnerLinks.append(link)
            leader?.learnerConnected(link, now: now)
        } else if phase == .looking || phase == .settling || phase == .learning && pendingConfiguration != nil {
            // Others may know sooner than this server that it leads, by an election or by a change of the ensemble. They say at
            // once who they are: who is silent makes room.
            if early.count >= Self.earlyLinkLimit {
                let leaving = early.remove(at: early.firstIndex { $0.bytes.isEmpty } ?? 0)
                close(leaving.link, "too many before the election has ended")
            }
            early.append((link, []))
        } else {
            close(link, "this server does not lead")
        }
    }

    private mutating func observerAccepted(_ link: LinkID) {
        guard relay != nil else { return close(link, "this server follows nobody") }
        learnerLinks.append(link)
        relay?.learnerConnected(link, now: now)
    }

    /// A dial may take longer than the role that it was made for.
    mutating func dialled(master server: ServerID, _ link: LinkID) {
        guard server == master, learner?.isConnecting == true, learnerLink == nil else {
            return close(link, "the role has ended")
        }
        learnerLink = link
        learner?.connected(now: now)
    }

    /// Bytes on a connection between a leader and a learner, whichever of them this server is.
    mutating func received(_ bytes: Span<UInt8>, on link: LinkID) {
        if leader != nil {
            leader?.received(bytes, on: link, now: now)
        } else if link == learnerLink {
            learner?.received(bytes, now: now)
        } else if relay?.serves(link) == true {
            relay?.received(bytes, on: link, now: now)
        } else if let index = early.firstIndex(where: { $0.link == link }) {
            for position in bytes.indices { early[index].bytes.append(bytes[position]) }
            if early[index].bytes.count > Self.earlyByteLimit {
                early.remove(at: index)
                close(link, "too much before the election has ended")
            }
        }
    }

    mutating func closed(_ link: LinkID) {
        early.removeAll { $0.link == link }
        learnerLinks.removeAll { $0 == link }
        historyQuestions.removeAll { $0.link == link }
        forgetSnapshot(of: link)
        leader?.learnerClosed(link, now: now)
        relay?.learnerClosed(link, now: now)
        refreshView()
        if link == learnerLink {
            learnerLink = nil
            learner?.closed(now: now)
        }
    }

    mutating func drained(_ link: LinkID) {
        drainedSnapshot(link)
        leader?.drained(link, now: now)
        relay?.drained(link, now: now)
    }
}
