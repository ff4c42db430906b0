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
    /// Gives up this server's copy, because another history has replaced it.
    case join
    /// Gives up the copies of a history that this server's has replaced.
    case keep
    /// Gives up one of two unrelated histories. Only the operator can know which.
    case choose
    /// The same choice beside a server without a cluster id, such as Apache's, which cannot be told to give up.
    case chooseBeside(older: ServerID)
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

    /// The remedy as the end of a message. A command stands last only if it is the step to take.
    package func text(for history: StoredHistory) -> String {
        func run(_ action: String) -> String { "conclave data \(action) \(PathText.quoted(history.root))" }
        func run(_ decision: Decision) -> String { run(decision.rawValue) }
        let here = "stop this server, run this command and start it: "
        let (mine, theirs) = ("lose every write that only this copy has", "lose every write that only the other has")
        let instead = "instead, follow \"If a server does not join\" in the manual. Otherwise, to "
        // The recovery comes first, so that its refusal cannot leave the others without their data.
        let keep =
            "first, unless a majority has it, stop its servers and run 'conclave data recover' on the one for which "
            + "'conclave data show' prints the highest zxid; then run 'conclave data give-up' on each server that has "
            + "the other history"
        let withdraw = " with this command: " + run("cancel")
        switch self {
        case .checkNetwork: return "If it does not, check the network"
        case .awaitQuorum(let server):
            return "Start the servers that are down, and wait for a session timeout. If one that had a leader "
                + "or newer writes is gone for good, restart server \(server)"
        case .readOtherLogs: return "Choose one as their logs say"
        case .giveUp(let server):
            return "To lose those writes, run 'conclave data give-up' on server \(server) and restart it"
        case .join: return "To keep this copy \(instead)join that history and \(mine), " + here + run(.giveUp)
        case .keep: return "To keep that one \(instead)keep this one and \(theirs): \(keep)"
        case .choose:
            return "To keep this history, and \(theirs): \(keep). "
                + "To keep the other, and \(mine), stop this server and run \"\(run(.giveUp))\". Then start the servers"
        case .chooseBeside(let server):
            return "To keep this history, and \(theirs), stop server \(server) and all others that have its data, move "
                + "their version-2 folders away and start them again. Stopping them is not enough after a restore. "
                + "To keep the data of server \(server), and \(mine), stop all servers that log this error, and run "
                + "\"\(run(.giveUp))\" on each. Then start them"
        case .recover(let server, let last):
            return "go on with the newest copy that answers (\(last)), and lose all later writes, "
                + "also those on servers that are down: "
                + (server.map { "run 'conclave data recover' on server \($0) while it is stopped" } ?? here
                    + run(.recover))
        case .compareCopies(let server):
            return "compare 'conclave data show' on all servers, because server \(server) does not report its "
                + "data. Stop the one with the highest zxid, run 'conclave data recover' there, which loses all later "
                + "writes, and start Conclave on its files"
        case .restoreOrBeginEmpty:
            return "restore a backup, because no voter that answers can load any; an observer may still have a copy. "
                + "To lose everything and begin with an empty tree, as a new ensemble does, stop all "
                + "servers, run this command on each, and then start them: " + run(.acceptLoss)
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
        case .nameLogDirectory: return "Set dataLogDir to the directory that has the logs, or move the logs"
        }
    }
}
