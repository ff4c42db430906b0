import ConclaveCore
import ConclaveSimulator

/// The simplest thing that histories can be about: numbers, each with a version.
struct RegisterModel: ReferenceModel {
    enum Request: Sendable {
        case read(Int32)
        case write(Int32, Int64)
    }

    struct Answer: Equatable, Sendable {
        let value: Int64
        let version: Int32
    }

    private var registers: [Int32: Answer] = [:]
    private var changes: [Int32] = []

    /// Reads of this register are strong ones.
    static let strongKey: Int32 = 99

    static func isStrong(_ request: Request) -> Bool { if case .read(strongKey) = request { true } else { false } }

    private func register(_ key: Int32) -> Answer { registers[key] ?? Answer(value: 0, version: 0) }

    mutating func perform(_ request: Request, session: SessionID, zxid: Zxid) -> Answer {
        guard case .write(let key, let value) = request else { return read(request, session: session) }
        let new = Answer(value: value, version: register(key).version + 1)
        registers[key] = new
        changes.append(key)
        return new
    }

    func read(_ request: Request, session: SessionID) -> Answer {
        switch request {
        case .read(let key), .write(let key, _): register(key)
        }
    }

    mutating func close(_ session: SessionID, zxid: Zxid) {}

    mutating func takeChanges() -> [Int32] {
        defer { changes = [] }
        return changes
    }
}
