import ConclaveCore

/// What the operator should do about a server that has no leader or refuses to start. ``text(for:)`` words every
/// remedy, together with the writes that it loses.
package enum Remedy: Hashable, Sendable {
    /// The reason why a pending decision cannot be carried out.
    package enum Obstacle: Sendable { case otherVoters, lostLogs, noVoter, noData }

    case checkNetwork
    case awaitQuorum(of: ServerID)
    case readOtherLogs
    /// Gives up a damaged server's files, and the writes that only they prove.
    case giveUp(on: ServerID)
    case rejoin
    /// Gives up this server's copy for another history.
    case join
    /// Gives up the copies of another history.
    case keep
    /// Gives up this history, whose end the text describes, for the older data of a server without a cluster id.
    case yield(to: ServerID, losing: String)
    /// Recovers a server, or this one if it is `nil`. The text describes the end of its copy.
    case recover(on: ServerID?, keeping: String)
    /// Recovers the newest copy, which may be that of a server that does not report its data.
    case compareCopies(with: ServerID)
    case restoreOrBeginEmpty
    /// Recovers a damaged server that does not start. The text describes the end of its intact data, if it has any.
    case restoreOrRecoverAlone(keeping: String?)
    case listVoters(orElse: Decision)
    case cancel(Obstacle)
    case nameLogDirectory

    /// The remedy as the end of a message. A command to copy stands last.
    package func text(for history: StoredHistory) -> String {
        func run(_ action: String) -> String { "conclave data \(action) \(PathText.quoted(history.root))" }
        func run(_ decision: Decision) -> String { run(decision.rawValue) }
        let here = "stop this server, run this command and start it: "
        let giveUpHere = "and lose every write that only this copy has, " + here + run(.giveUp)
        let withdraw = " with this command: " + run("cancel")
        switch self {
        case .checkNetwork: return "If it does not, check the network"
        case .awaitQuorum(let server):
            return "Start the servers that are down, and wait for a session timeout. If one that had a leader "
                + "or newer writes is gone for good, restart server \(server)"
        case .readOtherLogs: return "so choose one as their logs say"
        case .giveUp(let server):
            return "To lose those writes, run 'conclave data give-up' on server \(server) and restart it"
        case .rejoin: return "To rejoin them, " + giveUpHere
        case .join: return "To join that history, " + giveUpHere
        case .keep:
            return
                "To keep this one, and lose every write that only the other has, run 'conclave data give-up' on each "
                + "server that has the other. If those are a majority, recover this server too"
        case .yield(let server, let last):
            return "To go on with the data of server \(server), and lose this history (\(last)), stop all "
                + "servers that log this error, run this command on each and start them: " + run(.giveUp)
        case .recover(let server, let last):
            return "go on with the newest copy that answers (\(last)), and lose all later writes, "
                + "also those on servers that are down: "
                + (server.map { "run 'conclave data recover' on server \($0) while it is stopped" } ?? here
                    + run(.recover))
        case .compareCopies(let server):
            return "compare 'conclave data show' on all servers, because server \(server) does not report its "
                + "data. Stop the one with the highest zxid, run 'conclave data recover' there, which loses all later "
                + "writes, and start Conclave 0.2.0 or later on its files"
        case .restoreOrBeginEmpty:
            return
                "restore a backup, because no server that answers can load any. To lose everything and begin with an "
                + "empty tree, as a new ensemble does, stop a majority of the servers, run this command on each and "
                + "start them: " + run(.acceptLoss)
        case .restoreOrRecoverAlone(let last):
            return "Otherwise restore a backup; or, to "
                + (last.map { "go on with the intact data (\($0)) and lose all later writes, run: " + run(.recover) }
                    ?? "lose everything and begin with an empty tree, run: " + run(.acceptLoss))
        case .listVoters(let decision):
            let leave = "leave for good and lose the writes that only the others have, stop them and run: "
            return "Put the server.N lines back; or, to "
                + (decision == .continueAlone ? leave : "begin alone with an empty tree, run: ") + run(decision)
        case .cancel(.otherVoters): return "Remove their server.N lines, or stay a member" + withdraw
        case .cancel(.lostLogs):
            return "If the logs are lost, compare the servers again, and withdraw this recovery" + withdraw
        case .cancel(.noVoter):
            return "List it as a participant in the configuration of every server, or withdraw the recovery" + withdraw
        case .cancel(.noData):
            return "Choose the server for which 'conclave data show' prints the highest zxid, or restore a backup. "
                + "To withdraw a decision here, run: " + run("cancel")
        case .nameLogDirectory: return "Set dataLogDir to that directory, or move the logs here"
        }
    }
}
