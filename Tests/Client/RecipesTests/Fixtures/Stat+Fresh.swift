import ConclaveCore

extension Stat {
    /// The facts of a node that nothing has happened to yet.
    static var fresh: Stat {
        Stat(
            czxid: Zxid(rawValue: 1), mzxid: Zxid(rawValue: 1), ctime: 0, mtime: 0, version: 0, cversion: 0,
            aversion: 0, ephemeralOwner: .none, dataLength: 0, numChildren: 0, pzxid: Zxid(rawValue: 1))
    }
}
