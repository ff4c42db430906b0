import ConclaveSystem
import Recipes

/// Grants, terms and numbers. Where no fault ends the hold, a call that waits for its end releases it first.
func addHandles(to table: Table) {
    let grant = table.handle("LockGrant") { try await DistributedLock($0.client, at: $0.path).acquire() }
    grant.row("guarded(_:)", .guardedWrite) { try await $0.guarded([.create($1.path + "-proof", [])]) }
    grant.row("release()", .immediate) { grant, _ in await grant.release() }
    grant.row("lost()", .wait) {
        if $1.isCalm { await $0.release() }
        try await check(($0.lost() == nil) == $1.isCalm)
    }
    grant.row("revocationRequested()", .wait) {
        let others = Contenders($1.peer.client, at: $1.path)
        if $1.isCalm { try await others.requestRevocation(of: required(others.list().first)) }
        try await check($0.revocationRequested() == $1.isCalm)
    }

    let slot = table.handle("WorkerSlots.Slot") { try await WorkerSlots($0.client, at: $0.path, count: 1).acquire() }
    slot.row("guarded(_:)", .guardedWrite) { try await $0.guarded([.create($1.path + "-proof", [])]) }
    slot.row("release()", .immediate) { slot, _ in await slot.release() }
    slot.row("lost()", .wait) {
        if $1.isCalm { await $0.release() }
        try await check(($0.lost() == nil) == $1.isCalm)
    }

    let term = table.handle("LeadershipTerm") { try await MasterElection($0.client, at: $0.path).campaign() }
    term.row("guarded(_:)", .guardedWrite) { try await $0.guarded([.create($1.path + "-proof", [])]) }
    term.row("announce(_:)", .guardedWrite) { term, _ in try await term.announce("host-7") }
    term.row("resign()", .immediate) { term, _ in await term.resign() }
    term.row("lost()", .wait) {
        if $1.isCalm { await $0.resign() }
        try await check(($0.lost() == nil) == $1.isCalm)
    }

    let contested = table.handle("LeadershipTerm") { s in
        let (term, others) = (try await term(s), MasterElection(s.peer.client, at: s.path))
        s.start { try await others.whileLeader { _ in try await s.endWork.wait() } }
        try await eventually { try await others.candidates().count == 2 }
        return (term: term, next: try await others.candidates()[1])
    }
    // No candidate answers in no time; then the call returns `false`.
    contested.row("handOver(to:within:)", .guardedWrite) {
        try await check($0.term.handOver(to: $0.next, within: $1.timeout) || $1.timeout == .zero)
    }
}
