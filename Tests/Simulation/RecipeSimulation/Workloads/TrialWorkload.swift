import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// A time during which every look at a replica's setting showed the same value, which was not its stored revision.
struct CandidateUse: Sendable {
    let path: String
    let value: String
    let replica: String
    let session: SessionID
    /// The true time of the first and of the last look, and the last committed transaction at each.
    let from: (milliseconds: Int64, zxid: Zxid)
    var until: (milliseconds: Int64, zxid: Zxid)
}

/// Every client is a named replica of a setting, and also publishes values, most of them after a trial.
///
/// Each value is unique. It begins with `plain` if it gets no trial, and with `bad` if the replicas must refuse it.
struct TrialWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private var program: Program { play.program }

    /// Runs the replica, and restarts it now and then under the same name.
    func serve() async {
        let name = "r\(program.journal.process)"
        let options = ConfigurationOptions<String>(validation: {
            if $0.hasPrefix("bad") { throw InvalidConfiguration("the value is bad") }
        })
        await program.busy {
            var isRunning = true
            while isRunning, !play.isOver {
                let setting = LiveConfiguration(play.sessions, at: place.path, default: "", as: name, options: options)
                var last = ""
                while isRunning, program.chance({ $0.chance(perMille: 998) }) {
                    look(at: setting, of: name, after: &last)
                    isRunning = await program.pause(10)
                }
                await setting.close()
            }
        }
    }

    private func look(at setting: LiveConfiguration<String>, of name: String, after last: inout String) {
        let (value, now) = (setting.value, (program.trueMilliseconds, program.lastCommitted))
        guard value != setting.revision?.value ?? "" else { return last = "" }
        let uses = program.journal.candidateUses
        if exchange(&last, with: value) == value, let index = uses.lastIndex(where: { $0.value == value }) {
            return program.journal.candidateUses[index].until = now
        }
        program.journal.count("candidates used")
        program.journal.candidateUses.append(
            CandidateUse(
                path: place.path, value: value, replica: name, session: play.client.sessionID, from: now, until: now))
    }

    func publish() async {
        guard await program.pause(program.chance { $0.below(1_500) }) else { return }
        let shared = SharedConfiguration<String>(play.sessions, at: place.path)
        let (kind, number) = (program.chance { $0.below(10) }, program.runtime.random())
        guard kind > 0 else { return _ = await play.judged { try await shared.publish("plain\(number)") } }
        let duration = Duration.milliseconds(program.chance { $0.magnitude(20...3_000) })
        let revision = await play.withRandomInterruption { _ in
            try await shared.publish((kind == 1 ? "bad" : "good") + "\(number)", afterTrialOf: duration)
        }
        program.journal.count(revision == nil ? "trials failed or refused" : "trials passed")
    }
}
