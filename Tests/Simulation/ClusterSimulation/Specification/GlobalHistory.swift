import ConclaveCore
import ConclaveSimulator

/// Every epoch, proposal and delivered transaction of a run, and the model's invariants over them.
///
/// Nothing is forgotten when a server crashes, so the invariants hold across time and not only within one state.
struct GlobalHistory: Hashable, Sendable {
    struct Epoch: Hashable, Sendable {
        let number: Int64
        /// The model's `epochLeader`.
        let leader: Int
        let initialHistory: History.Mark
        /// This epoch's part of the model's `proposalMsgsLog`, in the order of the counter.
        var proposals: [History.Mark] = []
        /// Whether a quorum has acknowledged NEWLEADER.
        var isEstablished = false
    }

    private var epochs: [Epoch] = []
    /// The longest history that any server has delivered.
    private(set) var delivered = History()

    /// Returns the prefix of a history that ends at `zxid`, or `nil` if the history does not contain that zxid.
    ///
    /// A zxid with the counter 0 stands for the history with which its epoch began.
    func find(_ zxid: Zxid, in history: History) -> History.Mark? {
        let mark = history.mark(history.count(through: zxid))
        if zxid == .zero { return mark }
        if zxid.counter == 0 { return index(Int64(zxid.epoch)).map { epochs[$0].initialHistory } == mark ? mark : nil }
        return mark.count > 0 && history.entries[mark.count - 1].zxid == zxid ? mark : nil
    }

    mutating func begin(epoch: Int64, leader: Int, history: History.Mark) throws(Rejection) {
        if let index = index(epoch) {
            throw Rejection("Leadership", "server \(epochs[index].leader + 1) has led epoch \(epoch) already")
        }
        epochs.append(Epoch(number: epoch, leader: leader, initialHistory: history))
    }

    mutating func establish(epoch: Int64) throws(Rejection) {
        guard let index = index(epoch) else { preconditionFailure("epoch \(epoch) has not begun") }
        let earlier = delivered.count(through: Zxid(rawValue: epoch << 32))
        try require(
            earlier <= epochs[index].initialHistory.count, "PrimaryIntegrity",
            "epoch \(epoch) begins without \(delivered.entries[earlier - 1].zxid), which is delivered")
        epochs[index].isEstablished = true
    }

    mutating func propose(_ entry: History.Entry) {
        guard let index = index(Int64(entry.zxid.epoch)) else { preconditionFailure("\(entry.zxid) has no epoch") }
        epochs[index].proposals.append(entry.mark)
    }

    /// Records that a server delivers the first `count` transactions of its history.
    mutating func deliver(_ count: Int, of history: History) throws(Rejection) {
        try require(
            delivered.begins(with: history.mark(min(count, delivered.count))), "PrefixConsistency",
            "\(history.entries[history.sharedCount(with: delivered)].zxid) is delivered in the place of another")
        while delivered.count < count { try deliverFirst(history.entries[delivered.count]) }
    }

    private mutating func deliverFirst(_ entry: History.Entry) throws(Rejection) {
        let (zxid, last) = (entry.zxid, delivered.last)
        try require(zxid.epoch >= last.epoch, "GlobalPrimaryOrder", "\(zxid) is delivered behind \(last)")
        try require(
            zxid.counter == (zxid.epoch == last.epoch ? last.counter + 1 : 1), "LocalPrimaryOrder",
            "\(zxid) is delivered behind \(last)")
        let proposed = index(Int64(zxid.epoch)).flatMap { epochs[$0].proposals.dropFirst(Int(zxid.counter) - 1).first }
        try require(proposed == entry.mark, "Integrity", "no leader has proposed this \(zxid)")
        for later in epochs where later.isEstablished && later.number > zxid.epoch {
            try require(
                entry.mark.count <= later.initialHistory.count, "PrimaryIntegrity",
                "\(zxid) is delivered, and epoch \(later.number) has begun without it")
        }
        delivered.entries.append(entry)
    }

    private func index(_ epoch: Int64) -> Int? { epochs.lastIndex { $0.number == epoch } }
}

/// Checks a precondition of an action, or an invariant.
@inline(__always)
func require(_ holds: Bool, _ rule: StaticString, _ detail: @autoclosure () -> String) throws(Rejection) {
    if !holds { throw Rejection("\(rule)", detail()) }
}
