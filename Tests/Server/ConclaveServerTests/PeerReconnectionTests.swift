import ConclaveConsensus
import ConclaveCore
import ConclaveWire
import TestLanes
import Testing

/// A server reacts to a lost or refused peer connection at once, without waiting for a timer. The tick is a hundred
/// seconds, so a test would time out if the server waited for it.
@Suite("Reconnecting to other servers", .live)
struct PeerReconnectionTests {
    @Test("A follower redials at once when its leader closes the connection before sending anything")
    func closedWithoutAWord() async throws {
        try await ScriptedPeer.with { peer in
            try peer.listenForFollowers()
            try peer.joinElection()
            try peer.win()
            for _ in 0..<3 {
                let follower = try peer.follower()
                _ = try follower.packet(.followerInfo)
                follower.close()
            }
            let follower = try peer.follower()
            try peer.lead(follower)
            follower.close()
        }
    }

    @Test("A follower whose leader is unreachable starts a new election at once, and then joins that leader")
    func unreachableLeader() async throws {
        try await ScriptedPeer.with { peer in
            try peer.joinElection()
            try peer.win()
            let round = try peer.untilLooking()
            try peer.listenForFollowers()
            try peer.say(.looking, round: round)
            let follower = try peer.follower()
            try peer.lead(follower)
            follower.close()
        }
    }

    @Test("A follower starts a new election at once when its leader closes the connection")
    func leaderGone() async throws {
        try await ScriptedPeer.with { peer in
            try peer.listenForFollowers()
            try peer.joinElection()
            for _ in 0..<3 {
                try peer.win()
                let follower = try peer.follower()
                try peer.lead(follower)
                follower.close()
            }
            try peer.untilLooking()
        }
    }

    @Test("A server keeps redialling a peer that accepts election connections but never dials back")
    func knocks() async throws {
        try await ScriptedPeer.with { peer in
            try peer.listenForVotes()
            for _ in 0..<3 { try peer.electionConnection().untilClosed() }
        }
    }

    @Test("A server redials a peer at once when their election connection is lost")
    func electionConnectionLost() async throws {
        try await ScriptedPeer.with { peer in
            try peer.joinElection()
            try peer.win()
            try peer.listenForVotes()
            peer.votes?.close()
            try peer.electionConnection().untilClosed()
        }
    }
}
