import Foundation
import Recipes

/// Takes Conclave's locks and terms as told on standard input. It is the counterpart of `java/Holder.java`.
///
/// The checks also compile this file against every release, so it may use only the API of the first one.
///
/// | Order | Answer |
/// |---|---|
/// | `open NAME lock PATH`, `open NAME election PATH` | `open NAME` |
/// | `acquire NAME` | `held NAME`, once it holds |
/// | `release NAME`, which also cancels a waiter | `released NAME` |
/// | `announce NAME TEXT`, `handOver NAME POSITION`, `revoke NAME POSITION`, `leader NAME`, `token NAME` | `result NAME RESULT` |
@main
struct Holder {
    private let client: ZooKeeperClient
    private let name: String
    private let path: String
    private let isElection: Bool
    private var term: Task<LeadershipTerm, any Error>?
    private var grant: Task<LockGrant, any Error>?

    static func main() async throws {
        var holders: [String: Holder] = [:]
        while let words = readLine()?.split(separator: " ").map(String.init) {
            let name = words[1]
            do {
                if words[0] == "open" {
                    let client = try await ZooKeeperClient.connect(to: CommandLine.arguments[1])
                    holders[name] = Holder(
                        client: client, name: name, path: words[3], isElection: words[2] == "election")
                    say("open \(name)")
                } else {
                    try await holders[name]?.perform(words[0], words.dropFirst(2).first ?? "")
                }
            } catch let error as ZooKeeperError where error.code == .badArguments {
                say("result \(name) badArguments")
            } catch {
                say("failed \(name) \(error)")
            }
        }
    }

    private static func say(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }

    private mutating func perform(_ order: String, _ argument: String) async throws {
        switch order {
        case "acquire": acquire()
        case "release":
            term?.cancel()
            grant?.cancel()
            // A cancelled waiter throws, and has nothing to give up.
            try? await term?.value.resign()
            try? await grant?.value.release()
            Self.say("released \(name)")
        default: Self.say("result \(name) \(try await result(of: order, argument))")
        }
    }

    private mutating func acquire() {
        let (client, path, name) = (client, path, name)
        if isElection {
            term = Task.detached {
                let term = try await MasterElection(client, at: path, identity: name).campaign()
                Self.say("held \(name)")
                return term
            }
        } else {
            grant = Task.detached {
                let grant = try await DistributedLock(client, at: path, identity: name).acquire()
                Self.say("held \(name)")
                return grant
            }
        }
    }

    private func result(of order: String, _ argument: String) async throws -> String {
        let contenders = Contenders(client, at: path)
        let chosen = try await contenders.list()[Int(argument) ?? 0]
        if order == "leader" { return chosen.identity }
        if order == "revoke" { return "\(try await contenders.requestRevocation(of: chosen))" }
        guard let term = try await term?.value else { return "no term" }
        switch order {
        case "token": return "\(term.token)"
        case "announce":
            try await term.announce(argument)
            return "\(term.isLeading)"
        case "handOver":
            // Another library never answers, so a long wait for it would only cost time.
            let timeout = Duration.seconds(chosen.identity.hasPrefix("conclave") ? 20 : 0.2)
            return "\(try await term.handOver(to: chosen, within: timeout))"
        default: return "unknown order"
        }
    }
}
