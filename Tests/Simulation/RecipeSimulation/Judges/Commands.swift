import ConclaveCore
import Recipes

/// A command is published once. Each client receives all commands in order, and receives one twice only if it is marked
/// as repeated. A change that is made together with a command's acknowledgement happens once.
///
/// A withdrawn publication removes its command, and a client that has not begun the command by then never will. Source:
/// documentation of `CommandChannel`.
struct Commands: RecipeJudge {
    static let name = "commands: each once, in order, by every client"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .commands {
            let nodes = CommandNodes(at: place.path)
            // A node beyond the last valid sequence number is not a command, because its publisher gets an error.
            let lives = run.history.lives(below: nodes.commands).filter {
                number(of: $0) ?? 0 <= ContenderName.lastSequence
            }
            let finding =
                published(run, place, lives) ?? given(run, place, lives) ?? carriedOut(run, place, nodes, lives)
            if let finding { return finding }
        }
        return nil
    }

    private static func published(
        _ run: RecipeRun, _ place: Scenario.Place, _ lives: [RecipeHistory.NodeLifetime]
    ) -> String? {
        for order in run.journals.flatMap(\.journal.orders) where order.path == place.path {
            let written = run.history.writes.filter { $0.value == order.data }.map(\.path)
            let made = lives.filter { written.contains($0.path) }
            guard made.count <= 1 else { return "a command was published as \(made[0].path) and as \(made[1].path)" }
            guard let number = order.number else { continue }
            guard let life = made.first, self.number(of: life) == number, life.deleted == nil else {
                return "command \(number) was said to be published and is not there"
            }
        }
        return nil
    }

    /// Checks the order in which each client received commands. The journals of a client's killed processes come first
    /// in the testimony, so they are visited in the order of time.
    private static func given(
        _ run: RecipeRun, _ place: Scenario.Place, _ lives: [RecipeHistory.NodeLifetime]
    ) -> String? {
        let kept = Set(lives.filter { $0.deleted == nil }.compactMap { number(of: $0) })
        var last: [Int: Int32] = [:]
        for (journal, _) in run.journals {
            for command in journal.commands where command.path == place.path {
                let before = last[journal.process] ?? -1
                let isNext = command.number > before || command.number == before && command.isRepeated
                guard isNext, !kept.contains(where: { before < $0 && $0 < command.number }) else {
                    let word = command.isRepeated ? "again " : ""
                    return "client \(journal.process) was given command \(command.number) \(word)after \(before)"
                }
                last[journal.process] = command.number
            }
        }
        return nil
    }

    private static func carriedOut(
        _ run: RecipeRun, _ place: Scenario.Place, _ nodes: CommandNodes, _ lives: [RecipeHistory.NodeLifetime]
    ) -> String? {
        let effects = run.history.lives(below: nodes.effects).map { RecipeHistory.name(of: $0.path).dropLast(11) }
        let once = Set(effects)
        guard once.count == effects.count else {
            let twice = once.first { effect in effects.count { $0 == effect } > 1 } ?? ""
            return "what client and command \(twice) change was changed twice"
        }
        for (journal, isAlive) in run.journals {
            guard isAlive, let look = journal.finalSyncZxid else { continue }
            for life in lives where life.created <= look && life.deleted == nil {
                guard let number = number(of: life), once.contains("c\(journal.process)-\(number)") else {
                    return "client \(journal.process) has not carried out \(life.path)"
                }
            }
        }
        return nil
    }

    private static func number(of life: RecipeHistory.NodeLifetime) -> Int32? {
        ContenderName(RecipeHistory.name(of: life.path))?.sequence
    }
}
