import ConclaveCore
import ConclaveStorage

/// The acknowledged writes of clients with their tokens, and the losses that commands have announced.
struct TokenLedger: Sendable {
    struct Write: Sendable {
        let token: Zxid
        let history: ClusterID?
        /// Why the rest of the ensemble may never learn of this write.
        let excuse: Excuse?
    }

    private(set) var writes: [Write] = []
    /// The writes whose loss a command has announced, or an excuse has covered.
    var forgiven: WriteSet = []
    /// The writes whose tokens need not be exceeded any more, because a lower token has already been excused.
    var overtaken: WriteSet = []
    /// For each history that `recover`, `continue-alone` or `restore` has begun, the writes that it must have. These
    /// commands announce the loss of all others.
    var promised: [ClusterID: WriteSet] = [:]

    /// The epoch of the highest token that later tokens must exceed.
    var newestEpoch: Int64 { standing.numbers.map { Int64(writes[$0].token.epoch) }.max() ?? 0 }

    private var standing: WriteSet { WriteSet(first: writes.count).subtracting(overtaken) }

    /// The writes that a leader of `history` must have.
    func owed(by history: ClusterID?) -> WriteSet {
        (history.flatMap { promised[$0] } ?? WriteSet(first: writes.count)).subtracting(forgiven)
    }

    /// The numbers of the writes whose tokens are not below `token`.
    func rivals(of token: Zxid) -> [Int] { standing.numbers.filter { writes[$0].token >= token } }

    mutating func add(_ write: Write) {
        if let id = write.history { promised[id]?.insert(WriteSet(only: writes.count)) }
        writes.append(write)
    }
}
