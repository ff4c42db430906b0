import ConclaveCore

@testable import Recipes

/// Names of contenders' nodes, for tests.
enum SampleNames {
    static let session = SessionID(rawValue: 7)
    static let id = AttemptID(high: 1, low: 2)

    static func name(_ number: Int32, _ kind: String = "lock-", id: AttemptID = id) -> String {
        let digits = String(number)
        return "_c_\(id.text)-\(kind)" + String(repeating: "0", count: 10 - digits.count) + digits
    }

    /// A node of somebody else.
    static func other(_ number: Int32, _ kind: String = "lock-") -> String {
        name(number, kind, id: AttemptID(high: 99, low: UInt64(number)))
    }
}
